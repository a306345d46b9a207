/* SPDX-License-Identifier: Apache-2.0 */
/* The bytes of a frame with a node's status, as they are released. A line here never changes: nodes of
 * earlier releases read and write these bytes during an upgrade. */
#include "cluster/raft/wire.h"
#include "tests/unit/hex.h"

static void a_status_keeps_its_bytes(void **state)
{
    RaftCopy copy = RAFT_COPY__INIT, *copies[] = {&copy};
    RaftStatus status = RAFT_STATUS__INIT;
    RaftFrame frame = RAFT_FRAME__INIT;
    uint8_t packed[128];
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
    assert_hex(bytes_of(packed, raft_frame__pack(&frame, packed)),
               "09" FIXED64("01") "11" FIXED64("02") "3a10081018033a0608012004680d400148095001");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_status_keeps_its_bytes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
