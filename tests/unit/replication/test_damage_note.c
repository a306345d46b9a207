/* SPDX-License-Identifier: Apache-2.0 */
/* How a lost row of a partition is counted and named. */
#include "tests/unit/core/broker.h"

#include "node/core/partition/broadcast.h"
#include "node/replication/io/damage_note.h"

static void a_lost_broadcast_has_a_kind_of_its_own(void **state)
{
    struct broker *b = broker_new();
    struct replicated_damage notes = {0};
    struct multiraft_damage lost = {.what = MULTIRAFT_LOST, .count = 1, .group = 7, .table = STORE_META};
    (void)state;
    lost.key = bytes_str(BROADCAST_PREFIX "12345678");
    damage_note(&notes, &lost, NULL, b->conf.log);
    assert_string_equal(notes.last_lost, "partition=7 kind=\"broadcast\" client_id=\"\"");
    lost.key = bytes_str("number");
    damage_note(&notes, &lost, NULL, b->conf.log);
    assert_non_null(strstr(notes.last_lost, "partition_state"));
    assert_int_equal(notes.lost, 2);
    broker_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_lost_broadcast_has_a_kind_of_its_own)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
