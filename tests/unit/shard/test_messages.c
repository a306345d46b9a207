/* SPDX-License-Identifier: Apache-2.0 */
/* The bytes of each message between shards, as they are released. A line here never changes: nodes of the
 * last release read and write these bytes during an upgrade. A new kind needs a new line. */
#include "proto/base/buffer.h"
#include "proto/shard/messages.h"
#include "tests/unit/hex.h"

#define HEAD(kind, code, number, length) kind code U64("1d") U64(number) "000000" length
#define LEAD                             "05" U64("06") U64("07")
#define ENVELOPE                         "0a080a01741201701801"

enum { ID = 0x1d };
static const struct leadership lead = {.partition = 5, .group_id = 6, .epoch = 7};
static const struct bytes a = {(const uint8_t *)"a", 1}, bc = {(const uint8_t *)"bc", 2};
static const struct publish_entry envelope = {
    .topic = {(const uint8_t *)"t", 1}, .payload = {(const uint8_t *)"p", 1}, .qos = 1};
static struct buffer frame;
static bool is_pinned[MESSAGE_KINDS];

#define PUT_CASE(number, KIND, name, type)          \
    case MESSAGE_##KIND:                            \
        message_##name##_put(out, m->id, &m->name); \
        break;

static void put_again(struct buffer *out, const struct shard_message *m)
{
    switch ((unsigned)m->kind) {
        SHARD_MESSAGES(PUT_CASE)
    default:
        fail();
    }
}

/* The frame has these bytes, and decoding them loses nothing. */
static void bytes_check(const char *released)
{
    struct shard_message m;
    struct buffer again = {0};
    struct cursor c = cursor_of(buffer_bytes(&frame));
    assert_hex(buffer_bytes(&frame), released);
    assert_false(shard_frame_is_whole(bytes_of(frame.p, frame.n - 1)));
    assert_true(message_take(&c, &m));
    assert_true(message_decode(&m));
    put_again(&again, &m);
    assert_hex(buffer_bytes(&again), released);
    is_pinned[m.kind] = true;
    buffer_fini(&again);
    buffer_fini(&frame);
}

#define PIN(released, name, ...) \
    (message_##name##_put(&frame, ID, &(MESSAGE_TYPE(name)){__VA_ARGS__}), bytes_check(released))

static void routes_and_streams_pin(void)
{
    PIN(HEAD("01", "05", "02", "11") U64("03") U64("04") "61", routes, .partition = 5, .announcement = 2,
        .group_id = 3, .time_ms = 4, .routes = a);
    PIN(HEAD("02", "05", "02", "10") U64("03") U64("04"), route_changes, .partition = 5, .announcement = 2,
        .group_id = 3, .time_ms = 4);
    PIN(HEAD("03", "05", "02", "00"), routes_ack, .partition = 5, .announcement = 2);
    PIN(HEAD("2f", "05", "02", "19") U64("06") U64("03") U64("04") "61", routes_digest,
        .changes = {5, 2, 3, 4, a}, .digest = 6);
    PIN(HEAD("30", "05", "02", "00"), routes_fetch, .partition = 5, .announcement = 2);
    PIN(HEAD("31", "05", "02", "11") U64("03") U64("04") "61", routes_page, 5, 2, 3, 4, a);
    PIN(HEAD("32", "05", "02", "11") U64("03") U64("04") "61", routes_end, 5, 2, 3, 4, a);
    PIN(HEAD("04", "00", "02", "21") LEAD U64("03") U64("04"), stream_open, .to = lead, .source_epoch = 2,
        .source = 3, .incarnation = 4);
    PIN(HEAD("04", "01", "02", "10") U64("03") U64("04"), stream_open, .is_for_node = true, .source_epoch = 2,
        .source = 3, .incarnation = 4);
    PIN(HEAD("05", "01", "02", "16") U64("03") "00000004" ENVELOPE, publish, .is_fence = true, .number = 2,
        .origin = 3, .pick = 4, .envelope = envelope);
    PIN(HEAD("05", "04", "02", "1e") U64("00") "00000000" ENVELOPE U64("09"), publish, .has_age = true,
        .number = 2, .envelope = envelope, .age_ms = 9);
    PIN(HEAD("05", "02", "02", "1e") U64("00") "00000000" ENVELOPE U64("09"), publish, .is_repeat = true,
        .number = 2, .envelope = envelope, .delayed_id = 9);
    PIN(HEAD("3d", "00", "02", "12") U64("09") "00000005000000036263", blob_part, .number = 2, .hash = 9,
        .payload_n = 5, .offset = 3, .part = bc);
    PIN(HEAD("3e", "01", "02", "00"), blob_ack, .number = 2, .is_refused = true);
    PIN(HEAD("3f", "01", "02", "0e") "0000000500000003000000016161", packet_part, .size = 5, .offset = 3,
        .judged = {{true, 2, a}, a});
    PIN(HEAD("06", "97", "02", "00"), answer, .number = 2, .reason = 0x97);
    PIN(HEAD("07", "00", "00", "00"), stream_reset, 0);
}

static void tunnels_pin(void)
{
    PIN(HEAD("08", "00", "00", "12") LEAD "61", ask, .to = lead, .client_id = a);
    PIN(HEAD("09", "00", "02", "12") LEAD "61", open, .to = lead, .last_connection = 2, .hello = a);
    PIN(HEAD("0a", "00", "02", "12") LEAD "61", discard, .to = lead, .last_connection = 2, .hello = a);
    PIN(HEAD("0b", "00", "02", "1d") LEAD "000000016100000001626361", reopen, .to = lead, .passed = 2,
        .hello = a, .open_ids = bc, .subscribes = a);
    PIN(HEAD("0c", "01", "02", "01") "61", packet, .is_replay = true, .stamp = 2, .packet = a);
    PIN(HEAD("23", "01", "02", "06") "000000016161", judged, .packet = {true, 2, a}, .verdict = a);
    PIN(HEAD("24", "00", "02", "00"), withheld, .packet_id = 2);
    PIN(HEAD("25", "00", "02", "00"), acl_digest, .digest = 2);
    PIN(HEAD("26", "03", "02", "00"), resigned, .partition = 3, .group_id = 2);
    PIN(HEAD("27", "00", "02", "00"), clock, .wall_ms = 2);
    PIN(HEAD("29", "03", "02", "00"), resigning, .partition = 3, .group_id = 2);
    PIN(HEAD("2a", "03", "02", "01") "01", noted, .partition = 3, .shards = 2, .is_resigning = 1);
    PIN(HEAD("2b", "00", "00", "00"), sync, 0);
    PIN(HEAD("2c", "00", "00", "00"), synced, 0);
    PIN(HEAD("0d", "03", "00", "00"), end, .conn_end = 3);
    PIN(HEAD("0d", "03", "01", "00"), end, .conn_end = 3, .drops_will = 1);
    PIN(HEAD("0d", "02", "00", "08") "0000000000000001", end, .conn_end = 2, .is_drained = 1);
    PIN(HEAD("0e", "00", "02", "00"), edge_credit, .bytes = 2);
    PIN(HEAD("0f", "00", "00", "00"), edge_reset, 0);
    PIN(HEAD("10", "01", "02", "00"), named, .has_session = true, .last_connection = 2);
    PIN(HEAD("36", "00", "00", "02") "6263", verify, .verifier = bc);
    PIN(HEAD("37", "00", "02", "09") "000000000000000361", shared_publish,
        .head = {.passed = 2, .packets = a}, .payload = 3);
    PIN(HEAD("38", "00", "00", "09") "000000030000000261", payload_piece, .size = 3, .offset = 2, .bytes = a);
    PIN(HEAD("39", "00", "02", "00"), payload_credit, .bytes = 2);
    PIN(HEAD("3a", "01", "02", "00"), payload_written, .is_missing = true, .refs = 2);
    PIN(HEAD("3b", "00", "00", "00"), payload_drop, 0);
    PIN(HEAD("3c", "00", "00", "00"), spool, 0);
    PIN(HEAD("40", "00", "00", "00"), spooled, 0);
    PIN(HEAD("11", "00", "00", "00"), discarded, 0);
    PIN(HEAD("12", "02", "00", "00"), packets, .grantors = GRANTOR_ANY);
    PIN(HEAD("12", "06", "00", "00"), packets, .grantors = GRANTOR_SERVER);
    PIN(HEAD("12", "0a", "00", "00"), packets, .grantors = GRANTOR_PLUGIN);
    PIN(HEAD("12", "01", "02", "01") "61", packets, .has_more_retained = true, .passed = 2, .packets = a);
    PIN(HEAD("13", "8e", "07", "01") "61", close, .reason = 0x8e, .conn_end = 7, .packets = a);
    PIN(HEAD("14", "00", "02", "00"), leader_credit, .bytes = 2);
    PIN(HEAD("15", "01", "00", "00"), leader_reset, .is_unused = true);
}

static void imports_and_mirrors_pin(void)
{
    PIN(HEAD("16", "00", "00", "12") LEAD "61", import, .to = lead, .piece = a);
    PIN(HEAD("17", "00", "00", "11") LEAD, imports_done, .to = lead);
    PIN(HEAD("18", "03", "02", "00"), imported, .result = 3, .announcement = 2);
    PIN(HEAD("19", "05", "02", "10") U64("06") U64("07"), flush, .lead = lead, .announcement = 2);
    PIN(HEAD("1a", "05", "02", "00"), flushed, .partition = 5, .shards = 2);
    PIN(HEAD("1b", "00", "00", "1a") LEAD U64("02") "61", mirror, .to = lead, .owner_ms = 2, .entries = a);
    PIN(HEAD("1c", "02", "00", "01") "61", mirrored, .result = 2, .tombstones = a);
    PIN(HEAD("1d", "00", "00", "1a") LEAD U64("02") "61", release, .to = lead, .owner = 2, .entry = a);
}

static void backlogs_pin(void)
{
    PIN(HEAD("1e", "00", "02", "1e") LEAD "01030000000400016100026263", join, .to = lead, .allowed = 2,
        .qos = 1, .partition = 3, .node = 4, .backlog_id = a, .client_id = bc);
    PIN(HEAD("1f", "01", "02", "08") U64("03"), job_done, .result = JOB_RETURNED, .job = 2, .allowed = 3);
    PIN(HEAD("20", "01", "00", "00"), leave, .finishes_jobs = true);
    PIN(HEAD("21", "00", "02", "0a") ENVELOPE, job, .job = 2, .envelope = envelope);
    PIN(HEAD("22", "00", "00", "00"), backlog_reset, 0);
    /* Release 0.2.0 ignores the flags and the names, and is not sent the last kind. */
    PIN(HEAD("1e", "03", "02", "25") LEAD "0103000000040001610002626300026263000161", join, .to = lead,
        .allowed = 2, .qos = 1, .partition = 3, .node = 4, .backlog_id = a, .client_id = bc,
        .is_persistent = true, .has_names = true, .username = bc, .mountpoint = a);
    PIN(HEAD("20", "06", "00", "00"), leave, .is_by_broker = true, .is_idle = true);
    PIN(HEAD("2d", "01", "02", "0a") ENVELOPE, injected, .is_will = true, .will_delay_s = 2,
        .envelope = envelope);
    PIN(HEAD("1f", "02", "02", "08") U64("00"), job_done, .result = JOB_DECLINED, .job = 2);
    PIN(HEAD("1f", "03", "02", "08") U64("00"), job_done, .result = JOB_REJECTED, .job = 2);
    PIN(HEAD("20", "04", "00", "00"), leave, .is_idle = true);
    PIN(HEAD("20", "0c", "00", "00"), leave, .is_idle = true, .is_orderly = true);
    PIN(HEAD("1e", "01", "00", "1b") LEAD "00000000000000000000", join, .to = lead, .is_persistent = true);
    PIN(HEAD("1e", "0c", "00", "1b") LEAD "00000000000000000000", join, .to = lead, .reports_finished = true,
        .has_old_jobs = true);
    PIN(HEAD("1f", "04", "02", "08") U64("03"), job_done, .result = JOB_FINISHED, .job = 2, .allowed = 3);
    PIN(HEAD("28", "00", "00", "0a") ENVELOPE, job_qos0, .envelope = envelope);
    PIN(HEAD("2e", "00", "00", "02") "6263", rights, .hello = bc);
}

static void histories_pin(void)
{
    PIN(HEAD("33", "01", "02", "2e") LEAD "0301" U64("04") U64("05") "00000006"
                                                                     "000161"
                                                                     "00026263",
        history_read, .to = lead, .name = a, .filter = bc, .from_kind = 3, .from = 2, .until_kind = 1,
        .until = 4, .every_ms = 5, .limit = 6, .waits = true);
    PIN(HEAD("34", "00", "00", "14") LEAD "000161", history_delete, .to = lead, .name = a);
    PIN(HEAD("35", "01", "02", "08") "0001000000026263", history_page, .end = 1, .has_gap = true,
        .position = 2, .messages = bc);
    PIN(HEAD("46", "01", "02", "20") LEAD U64("04") "00016100026263", history_erase, lead, a, bc, 2, 4, true);
    PIN(HEAD("47", "00", "02", "18") U64("03") U64("04") U64("05"), history_erased, 2, 3, 4, 5);
    PIN(HEAD("48", "00", "02", "03") "000161", history_size, .name = a, .bytes = 2);
    PIN(HEAD("49", "00", "02", "17") U64("04") "00016100026263" U64("03"), reader_check, {2, 3}, 4, a, bc);
    PIN(HEAD("4a", "00", "02", "0b") U64("03") "000161", reader_verdict, 2, 3, a);
}

static void each_kind_has_its_released_bytes(void **state)
{
    (void)state;
    routes_and_streams_pin();
    tunnels_pin();
    imports_and_mirrors_pin();
    backlogs_pin();
    histories_pin();
#define X(number, KIND, name, type) number,
    static const unsigned kinds[] = {SHARD_MESSAGES(X)};
#undef X
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (!is_pinned[kinds[i]])
            fail_msg("kind %u has no line in this test", kinds[i]);
}

static bool is_decoded(void)
{
    struct shard_message m;
    struct cursor c = cursor_of(buffer_bytes(&frame));
    assert_true(message_take(&c, &m));
    return message_decode(&m);
}

static void a_message_that_is_not_understood_leaves_its_frame_whole(void **state)
{
    (void)state;
    message_routes_ack_put(&frame, ID, &(struct message_routes_ack){.partition = PARTITIONS_MAX});
    assert_false(is_decoded());
    frame.p[0] = MESSAGE_ASK; /* without a body */
    assert_false(is_decoded());
    frame.p[0] = UINT8_MAX;
    assert_false(is_decoded());
    buffer_fini(&frame);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_has_its_released_bytes),
        cmocka_unit_test(a_message_that_is_not_understood_leaves_its_frame_whole),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
