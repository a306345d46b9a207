/* SPDX-License-Identifier: Apache-2.0 */
/* Which peer is told of a change, and which is waited for: one that answers, is still starting, or is silent.
 */
#include "tests/unit/tables/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

#define CONFIRMATION "{\"status\": 200, \"answer\": {}}"

static uint32_t confirmed;

static void on_confirmed(void *arg)
{
    (void)arg;
    confirmed++;
}

static bool change(void)
{
    json_t *items = json_pack("[s]", "item");
    const bool waits = tables_tell(world_see(0), items, on_confirmed, NULL);
    json_decref(items);
    return waits;
}

static const char *request(void)
{
    return world.nodes[0].calls[1].text;
}

static void link_set(uint64_t since_ms)
{
    world.links[0][1] = since_ms;
    tables_poll(world_see(0));
    tables_settle(world.nodes[0].engine);
}

static int begin(void **state)
{
    (void)state;
    confirmed = 0;
    world_begin();
    world_node_start(0, 1, world.now_ms);
    world.links[0][1] = 1;
    return 0;
}

static int end(void **state)
{
    (void)state;
    world_end();
    return 0;
}

static void a_peer_that_was_starting_is_told_of_the_next_change(void **state)
{
    (void)state;
    assert_true(change());
    world_answer(0, 1, "");
    assert_int_equal(confirmed, 1);
    assert_true(change());
    assert_non_null(strstr(request(), "\"digest\":\"\"")); /* a failure may have lost changes */
    assert_int_equal(confirmed, 1);
    world_answer(0, 1, CONFIRMATION);
    assert_int_equal(confirmed, 2);
}

static void a_silent_peer_holds_up_one_change_only(void **state)
{
    (void)state;
    assert_true(change());
    world_answer(0, 1, NULL);
    assert_int_equal(confirmed, 1);
    assert_false(change());
    assert_null(request());
}

static void a_peer_that_was_starting_is_asked_when_it_asks(void **state)
{
    json_t *question = json_pack("{s{}}", "tables");
    (void)state;
    link_set(1);
    world_answer(0, 1, "");
    assert_null(request());
    json_decref(tables_serve(world_see(0), question));
    assert_non_null(request());
    json_decref(question);
}

static void a_change_is_repeated_in_the_form_of_the_last_release(void **state)
{
    (void)state;
    assert_true(change());
    world_answer(0, 1, "{\"status\": 501}");
    assert_int_equal(confirmed, 0);
    assert_non_null(strstr(request(), "{\"replica\":"));
    assert_non_null(strstr(request(), "[\"item\"]"));
    world_answer(0, 1, CONFIRMATION);
    assert_int_equal(confirmed, 1);
    link_set(2); /* the peer may have been upgraded */
    assert_non_null(strstr(request(), "{\"tables\":"));
}

static void a_change_in_flight_is_waited_for_over_a_new_link(void **state)
{
    (void)state;
    assert_true(change());
    link_set(2);
    assert_int_equal(tables_peer_state(world.nodes[0].engine, "n1"), TABLES_PEER_ASKED);
    world_answer(0, 1, CONFIRMATION);
    assert_int_equal(confirmed, 1);
    assert_non_null(strstr(request(), "\"digest\":\"\"")); /* the new link's comparison */
}

static void a_change_waits_for_a_link_that_has_just_broken(void **state)
{
    (void)state;
    link_set(1);
    world_answer(0, 1, CONFIRMATION);
    assert_null(request());
    world.is_relinking = true;
    link_set(0);
    assert_true(change());
    link_set(2);
    assert_int_equal(confirmed, 0);
    assert_non_null(strstr(request(), "[\"item\"]"));
    world_answer(0, 1, CONFIRMATION);
    assert_int_equal(confirmed, 1);
}

static void a_change_does_not_wait_for_a_link_that_stays_down(void **state)
{
    (void)state;
    assert_true(change());
    link_set(0);
    assert_int_equal(confirmed, 1);
    assert_false(change());
    assert_int_equal(tables_peer_state(world.nodes[0].engine, "n1"), TABLES_PEER_SILENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_peer_that_was_starting_is_told_of_the_next_change, begin, end),
        cmocka_unit_test_setup_teardown(a_silent_peer_holds_up_one_change_only, begin, end),
        cmocka_unit_test_setup_teardown(a_peer_that_was_starting_is_asked_when_it_asks, begin, end),
        cmocka_unit_test_setup_teardown(a_change_is_repeated_in_the_form_of_the_last_release, begin, end),
        cmocka_unit_test_setup_teardown(a_change_in_flight_is_waited_for_over_a_new_link, begin, end),
        cmocka_unit_test_setup_teardown(a_change_waits_for_a_link_that_has_just_broken, begin, end),
        cmocka_unit_test_setup_teardown(a_change_does_not_wait_for_a_link_that_stays_down, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
