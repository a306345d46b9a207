/* SPDX-License-Identifier: Apache-2.0 */
/* When a node that starts has heard enough of its cluster to accept clients. */
#include "tests/unit/tables/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

static int begin(void **state)
{
    (void)state;
    world_begin();
    world.had_members = world.is_dialing = true;
    for (int i = 0; i < WORLD_NODES; i++)
        world_node_start(i, 1, world.now_ms);
    return 0;
}

static int end(void **state)
{
    (void)state;
    world_end();
    return 0;
}

static bool has_contact_after(uint64_t ms)
{
    world.now_ms += ms;
    tables_poll(world_see(0));
    return world.nodes[0].has_contact;
}

static void hear(int peer)
{
    world_link_set(0, peer, true);
    world_deliver(0, peer);
    world_deliver(0, peer);
}

static void a_node_waits_for_each_peer_that_it_can_reach(void **state)
{
    (void)state;
    hear(1);
    hear(2);
    assert_false(has_contact_after(0));
    assert_false(world.nodes[0].is_current);
    world_link_set(0, 3, true);
    world.is_dialing = false;
    assert_false(has_contact_after(5000));
    world_deliver(0, 3);
    world_deliver(0, 3);
    assert_true(has_contact_after(0));
}

static void a_node_waits_for_the_bans_of_its_peers(void **state)
{
    (void)state;
    world.awaits_bans = true;
    for (int peer = 1; peer < WORLD_NODES; peer++)
        hear(peer);
    world.is_dialing = false;
    assert_false(has_contact_after(5000));
    assert_false(world.nodes[0].is_current);
    world.awaits_bans = false;
    assert_true(has_contact_after(0));
    assert_true(world.nodes[0].is_current);
}

static int begin_as_newcomer(void **state)
{
    (void)state;
    world_begin();
    for (int i = WORLD_NODES - 1; i >= 0; i--) {
        world.needs_records = i == 0;
        world_node_start(i, 1, world.now_ms);
    }
    return 0;
}

static void a_newcomer_still_waits_if_the_link_breaks_before_the_bans(void **state)
{
    (void)state;
    world.awaits_bans = world.nodes[1].holds_bans = true;
    hear(1);
    world_link_set(0, 1, false);
    world.awaits_bans = false;
    assert_true(has_contact_after(2 * TABLES_HEAR_MS));
    assert_false(world.nodes[0].is_current);
    hear(2);
    tables_poll(world_see(0));
    assert_true(world.nodes[0].is_current);
}

static void a_node_does_not_wait_for_peers_that_are_down(void **state)
{
    (void)state;
    assert_false(has_contact_after(100));
    world.is_dialing = false;
    assert_true(has_contact_after(0));
}

static void a_node_gives_up_on_calls_without_a_result(void **state)
{
    (void)state;
    assert_false(has_contact_after(TABLES_HEAR_MS - 1));
    assert_true(has_contact_after(1));
}

static void a_node_that_has_one_answer_gives_up_sooner(void **state)
{
    (void)state;
    hear(1);
    assert_false(has_contact_after(2900));
    assert_true(has_contact_after(100));
}

static void a_new_node_waits_for_peers_that_are_down(void **state)
{
    (void)state;
    world_begin();
    world_node_start(0, 1, world.now_ms);
    assert_false(has_contact_after(TABLES_HEAR_MS - 1));
    assert_true(has_contact_after(1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_node_waits_for_each_peer_that_it_can_reach, begin, end),
        cmocka_unit_test_setup_teardown(a_node_waits_for_the_bans_of_its_peers, begin, end),
        cmocka_unit_test_setup_teardown(a_newcomer_still_waits_if_the_link_breaks_before_the_bans,
                                        begin_as_newcomer, end),
        cmocka_unit_test_setup_teardown(a_node_does_not_wait_for_peers_that_are_down, begin, end),
        cmocka_unit_test_setup_teardown(a_node_gives_up_on_calls_without_a_result, begin, end),
        cmocka_unit_test_setup_teardown(a_node_that_has_one_answer_gives_up_sooner, begin, end),
        cmocka_unit_test_teardown(a_new_node_waits_for_peers_that_are_down, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
