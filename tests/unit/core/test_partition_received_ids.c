/* SPDX-License-Identifier: Apache-2.0 */
/* The received QoS 2 ids of a session, as its partition stores them for the next leader. */
#include "tests/unit/core/partition_peer.h"

#include "node/kit/pidset.h"

/* How many of the session's QoS 2 ids a new leader would count against the Receive Maximum. */
static uint32_t stored_ids_fresh(void)
{
    struct store_walk states = {.table = STORE_STATE};
    struct queue_state stored;
    commit();
    assert_int_equal(store_look_begin(&states.reader, t.rows), OK);
    assert_true(store_walk_next(&states) && queue_state_read(&stored, states.value));
    struct pidset *ids = pidset_read(stored.ids, stored.tags, 0);
    store_look_end(states.reader);
    assert_true(pidset_has(ids, 1));
    const uint32_t fresh = pidset_fresh(ids);
    pidset_free(ids);
    return fresh;
}

static void a_new_leader_counts_no_id_of_an_earlier_connection(void **state)
{
    (void)state;
    peer_lead();
    tunnel_publish('u', 2);
    assert_int_equal(stored_ids_fresh(), 1);
    PEER_SEND(end, TUNNEL, .conn_end = CONN_END_LOST);
    commit();
    tunnel_open_for(TUNNEL, TUNNEL + 1, TUNNEL);
    assert_int_equal(stored_ids_fresh(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_new_leader_counts_no_id_of_an_earlier_connection, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
