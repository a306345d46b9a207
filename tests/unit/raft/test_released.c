/* SPDX-License-Identifier: Apache-2.0 */
/* The bytes of the replicated store's frames and records, as they are released. A line here never changes:
 * nodes of earlier releases read and write these bytes during an upgrade. */
#include "cluster/raft/wire.h"
#include "tests/unit/hex.h"

static void a_status_keeps_its_bytes(void **state)
{
    RaftCopy copy = RAFT_COPY__INIT, *copies[] = {&copy};
    RaftStatus status = RAFT_STATUS__INIT;
    RaftFrame frame = RAFT_FRAME__INIT;
    (void)state;
    copy.group = 1;
    copy.recoveries = 4;
    copy.behind = 13;
    status.groups = 16;
    status.mode = 3;
    status.n_copies = 1;
    status.copies = copies;
    status.is_slow = true;
    status.reached = 9;
    frame.from = 1;
    frame.to = 2;
    frame.status = &status;
    frame.is_receiving = true;
    packed_check(&frame.base,
                 "09" FIXED64("01") "11" FIXED64("02") "3a10081018033a0608012004680d400148095001");
}

static void delays_and_damage_keep_their_bytes(void **state)
{
    RaftStatus status = RAFT_STATUS__INIT;
    RaftCopy copy = RAFT_COPY__INIT;
    (void)state;
    status.delay_ms = 20;
    status.reached_steadily = 21;
    packed_check(&status.base, "a00114a80115");
    copy.is_damaged = true;
    packed_check(&copy.base, "7001");
    copy.can_repair = true;
    copy.promised_index = 16;
    copy.promised_term = 17;
    packed_check(&copy.base, "70017801800110880111");
}

static void a_repair_of_rows_keeps_its_bytes(void **state)
{
    uint8_t letters[] = "abcd";
    RaftMessage m = RAFT_MESSAGE__INIT;
    RaftRowsAsk ask = RAFT_ROWS_ASK__INIT;
    RaftRows rows = RAFT_ROWS__INIT;
    (void)state;
    ask.id = rows.id = 1;
    ask.behind = rows.ops = (ProtobufCBinaryData){1, letters};
    m.body_case = RAFT_MESSAGE__BODY_ROWS_ASK;
    m.rows_ask = &ask;
    packed_check(&m.base, "6a0c09" FIXED64("01") "120161");
    rows.applied = 2;
    rows.spans = (ProtobufCBinaryData){1, letters + 1};
    rows.last = (ProtobufCBinaryData){1, letters + 2};
    rows.lost = (ProtobufCBinaryData){1, letters + 3};
    m.body_case = RAFT_MESSAGE__BODY_ROWS;
    m.rows = &rows;
    packed_check(&m.base, "721709" FIXED64("01") "10021a01612201622a0163320164");
}

static void a_repair_of_an_entry_keeps_its_bytes(void **state)
{
    RaftMessage m = RAFT_MESSAGE__INIT;
    RaftEntryAsk ask = RAFT_ENTRY_ASK__INIT;
    RaftEntryFound found = RAFT_ENTRY_FOUND__INIT;
    RaftEntry entry = RAFT_ENTRY__INIT;
    (void)state;
    ask.index = found.index = 1;
    ask.term = entry.term = 2;
    m.body_case = RAFT_MESSAGE__BODY_ENTRY_ASK;
    m.entry_ask = &ask;
    packed_check(&m.base, "7a0408011002");
    found.entry = &entry;
    m.body_case = RAFT_MESSAGE__BODY_ENTRY_FOUND;
    m.entry_found = &found;
    packed_check(&m.base, "820106080112020802");
}

static void stored_records_keep_their_bytes(void **state)
{
    uint64_t terms[] = {1, 2};
    RaftNodeRecord node = RAFT_NODE_RECORD__INIT;
    RaftGroupRecord group = RAFT_GROUP_RECORD__INIT;
    (void)state;
    node.has_duplicates = true;
    packed_check(&node.base, "3801");
    group.n_terms = 2;
    group.terms = terms;
    group.promised_index = 15;
    group.promised_term = 16;
    group.is_salvaged = true;
    packed_check(&group.base, "72020102780f800110880101");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_status_keeps_its_bytes),
        cmocka_unit_test(delays_and_damage_keep_their_bytes),
        cmocka_unit_test(a_repair_of_rows_keeps_its_bytes),
        cmocka_unit_test(a_repair_of_an_entry_keeps_its_bytes),
        cmocka_unit_test(stored_records_keep_their_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
