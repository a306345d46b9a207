/* SPDX-License-Identifier: Apache-2.0 */
/* The numbers and bytes of frames between nodes, as they are released. A line here never changes: nodes of
 * earlier releases read and write these bytes during an upgrade. */
#include "node/admin/kit/text.h"
#include "node/backup/piece.h"
#include "node/mesh/mesh.h"
#include "proto/rpc/frame.h"
#include "proto/rpc/gossip.h"
#include "proto/rpc/version.h"
#include "tests/unit/hex.h"

#define ID      "0102030405060708090a0b0c0d0e0f10"
#define ADDRESS "00000000000000000000ffff0a0000011f0a"

static const struct node_id id = {{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}};
static const struct net_addr address = {.ip = {[10] = 0xff, 0xff, 10, 0, 0, 1}, .port = 7946};
static const struct bytes a = {(const uint8_t *)"a", 1}, bc = {(const uint8_t *)"bc", 2};

/* The message has these bytes, and decoding them loses nothing. */
#define PIN(released, name, ...)                                        \
    do {                                                                \
        struct name m = {__VA_ARGS__}, decoded;                         \
        struct rpc_buf out = {0}, again = {0};                          \
        struct rpc_arena *arena = rpc_arena_new();                      \
        name##_put(&out, &m);                                           \
        assert_hex(rpc_buf_bytes(&out), released);                      \
        assert_true(name##_read(&decoded, rpc_buf_bytes(&out), arena)); \
        name##_put(&again, &decoded);                                   \
        assert_hex(rpc_buf_bytes(&again), released);                    \
        rpc_arena_free(arena);                                          \
        rpc_buf_fini(&again);                                           \
        rpc_buf_fini(&out);                                             \
    } while (0)

static void opcodes_keep_their_numbers(void **state)
{
    /* clang-format off */
    static const char *const names[] = {
        [1] = "HELLO", "RESUME", "ACK", "PING", "BYE",
        [16] = "PUSH_PULL", "PUSH_PULL_REPLY",
        [32] = "ROUTE_DELTAS", "ROUTE_SNAPSHOT", "ROUTE_ACK", "ROUTE_DIGEST", "ROUTE_WANT",
        [48] = "PUBLISHES", "RESULTS", "SETTLED",
        [64] = "CLAIM", "GRANT", "RELEASE", "HOLD", "UNHOLD", "WILL",
        [72] = "RELEASED", "PARCEL_STORED", "PARCEL_FINISH", "PARCEL_GONE", "ADOPT",
        [80] = "MARK", "MARK_REPLY",
        [96] = "RETAINED", "RETAINED_DIGESTS", "RETAINED_BUCKET", "RETAINED_WANT", "RETAINED_STORED",
        [104] = "SHARD_FRAME", [112] = "ADMIN", [120] = "BANS", "COMMAND"};
    /* clang-format on */
    (void)state;
    for (unsigned op = 0; op < sizeof names / sizeof *names; op++)
        if (names[op])
            assert_string_equal(rpc_op_name(op) ? rpc_op_name(op) : "", names[op]);
}

static void features_keep_their_bits(void **state)
{
    static const uint64_t features[] = {[1] = RPC_FEATURE_RETAINED_DIGESTS,
                                        [2] = RPC_FEATURE_ADMIN,
                                        [4] = RPC_FEATURE_BANS,
                                        [6] = RPC_FEATURE_CLAIM_AGAIN,
                                        [7] = RPC_FEATURE_WILLS,
                                        [8] = RPC_FEATURE_COMMANDS,
                                        [11] = RPC_FEATURE_PARTITIONS,
                                        [12] = RPC_FEATURE_RETAINED_STORED,
                                        [13] = RPC_FEATURE_VERDICTS,
                                        [14] = RPC_FEATURE_JOB_RESULTS,
                                        [15] = RPC_FEATURE_JOB_KEYS,
                                        [16] = RPC_FEATURE_FORMAT_2,
                                        [17] = RPC_FEATURE_RIGHTS,
                                        [18] = RPC_FEATURE_SLICES,
                                        [20] = RPC_FEATURE_RETAINED_SNAPSHOT,
                                        [21] = RPC_FEATURE_FORMAT_3,
                                        [22] = RPC_FEATURE_CLIENT_ATTRS,
                                        [23] = RPC_FEATURE_HISTORIES};
    (void)state;
    for (unsigned bit = 0; bit < sizeof features / sizeof *features; bit++)
        if (features[bit])
            assert_int_equal(RPC_FEATURES & features[bit], 1ull << bit);
}

#define HELLO                                                        \
    "08021001"                                                       \
    "19" FIXED64("03") "2210" ID "29" FIXED64("05") "3201613a026263" \
                                                    "4212" ADDRESS
#define HELLO_FIELDS                                                                                    \
    .version = 2, .version_min = 1, .features = 3, .node_id = id, .epoch = 5, .cluster = a, .name = bc, \
    .address = address

static void hello_keeps_its_bytes(void **state)
{
    (void)state;
    PIN(HELLO "480152016159" FIXED64("0b") "61" FIXED64("0c"), rpc_hello, HELLO_FIELDS, .is_draining = true,
        .mqtt_address = a, .time_ms = 11, .stamp = 12);
    PIN(HELLO "6a10" ID "7001", rpc_hello, HELLO_FIELDS, .partition_key = node_id_bytes(&id),
        .is_key_stored = true);
    PIN(HELLO "79" FIXED64("0f") "8001018901" FIXED64("11") "9101" FIXED64("12") "980113", rpc_hello,
        HELLO_FIELDS, .tag = {.id = 15, .has_sessions = true}, .merged_id = 17, .start = 18, .up_ms = 19);
}

static void bye_and_gossip_keep_their_bytes(void **state)
{
    (void)state;
    PIN("080119" FIXED64("03") "2212" ADDRESS, rpc_bye, .reason = RPC_BYE_OUTDATED, .epoch = 3,
        .address = address);
    PIN("08022212" ADDRESS, rpc_bye, .reason = RPC_BYE_CLONE, .address = address);
    PIN("09" FIXED64("01") "10021a10" ID "200441" FIXED64("08") "4801", gossip, .cluster = 1,
        .kind = GOSSIP_ACK, .from = id, .seq = 4, .tag = {.id = 8, .has_sessions = true});
}

static void claims_keep_their_bytes(void **state)
{
    (void)state;
    PIN("0a016111" FIXED64("02") "19" FIXED64("03") "20012a026263", rpc_claim, .client_id = a, .stamp = 2,
        .token = 3, .clean_start = true, .owner = bc);
    PIN("0a016111" FIXED64("02") "1a10" ID "21" FIXED64("04") "28013a026263", rpc_release, .client_id = a,
        .stamp = 2, .to = id, .token = 4, .clean_start = true, .owner = bc);
    PIN("1a016121" FIXED64("04") "7801", rpc_released, .client_id = a, .token = 4, .is_denied = true);
    PIN("1a0161800101", rpc_released, .client_id = a, .was_same_user = true);
    PIN("0a016111" FIXED64("02") "19" FIXED64("03") "3006", rpc_claim, .client_id = a, .stamp = 2, .token = 3,
        .waited_ms = 6);
    PIN("0a016111" FIXED64("02") "1a10" ID "21" FIXED64("04") "4008", rpc_release, .client_id = a, .stamp = 2,
        .to = id, .token = 4, .waited_ms = 8);
    PIN("1a01617801880101", rpc_released, .client_id = a, .is_denied = true, .is_superseded = true);
}

static void retained_snapshots_and_bans_keep_their_bytes(void **state)
{
    (void)state;
    PIN("1001", rpc_retained_want, .is_snapshot = true);
    PIN("2001", rpc_retained, .ends_part = true);
    PIN("20012801", rpc_retained, .ends_part = true, .is_last = true);
    PIN("1001", rpc_bans, .is_change = true);
}

static void the_transfers_in_a_ping_keep_their_bits(void **state)
{
    (void)state;
    assert_int_equal(MESH_IMPORTS_SESSIONS, 1);
    assert_int_equal(MESH_FETCHES_RETAINED, 2);
}

/* They are the data of ADMIN frames. */
static void pieces_of_a_backup_keep_their_bytes(void **state)
{
#define CURSOR U64("01") U64("02") U64("03") U64("04") U64("05") U64("06") "03000161"
    const struct piece_cursor cursor = {
        .group_id = 1,
        .epoch = 2,
        .batch = 3,
        .bound = 4,
        .at = {.session = 5, .queue_end = 6, .table = STORE_QUEUE, .key_n = 1, .key = "a"}};
    struct text out = {0};
    (void)state;
    piece_request_put(
        &out, &(struct piece_request){.step = PIECE_MIRROR, .partition = 7, .lane = 8, .cursor = cursor});
    piece_answer_put(&out, &(struct piece_answer){.result = PIECE_FAILED, .cursor = cursor, .body = bc});
    assert_hex(bytes_of(out.p, out.n), "424b5031050708" CURSOR "424b503103" CURSOR "6263");
    text_fini(&out);

    struct piece_request request = {
        .step = PIECE_SESSIONS, .partition = 7, .skips_history = true, .cursor = cursor};
    struct text with_blobs = {0};
    request.cursor.blobs =
        (struct scan_blobs){.are_taken = true, .sent_n = 1, .sent = {{.id = {[15] = 1}, .name = {[31] = 2}}}};
    piece_request_put(&with_blobs, &request);
    assert_hex(bytes_of(with_blobs.p, with_blobs.n),
               "424b50320407ff" CURSOR "0030" U64("00") U64("01") U64("00") U64("00") U64("00") U64("02"));
    text_fini(&with_blobs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(opcodes_keep_their_numbers),
        cmocka_unit_test(features_keep_their_bits),
        cmocka_unit_test(hello_keeps_its_bytes),
        cmocka_unit_test(bye_and_gossip_keep_their_bytes),
        cmocka_unit_test(claims_keep_their_bytes),
        cmocka_unit_test(pieces_of_a_backup_keep_their_bytes),
        cmocka_unit_test(retained_snapshots_and_bans_keep_their_bytes),
        cmocka_unit_test(the_transfers_in_a_ping_keep_their_bits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
