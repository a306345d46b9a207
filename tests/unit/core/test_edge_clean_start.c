/* SPDX-License-Identifier: Apache-2.0 */
/* A clean start waits for the leader of the client id's partition, for a limited time. */
#include "tests/unit/core/partition_peer.h"

enum { CLAIM_MS = 500 };

static void a_clean_start_without_an_answer_is_served_and_counted(void **state)
{
    char id[] = "e!";
    struct client c;
    (void)state;
    t.b->node->conf.partitions.claim_ms = CLAIM_MS;
    peer_lead();
    while (node_partition(t.b->node, bytes_str(id)) != 1)
        id[1]++;
    client_open(t.b, &c, &(struct connect_how){.id = id, .version = V311, .clean = true});
    time_pass(CLAIM_MS / 2);
    assert_false(client_has_packet(&c));
    assert_int_equal(t.b->sh->counters.v[C_CLEAN_START_TIMEOUTS], 0);
    time_pass(CLAIM_MS / 2 + WHEEL_TICK_MS);
    assert_int_equal(t.b->sh->counters.v[C_CLEAN_START_TIMEOUTS], 1);
    expect_connack(&c, 0);
    client_lose(&c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_clean_start_without_an_answer_is_served_and_counted, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
