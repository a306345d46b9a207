/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S, NODES = 3 };

static const char *const names[NODES] = {"covey@a", "covey@b", "covey@c"};
static const struct backup_conf nightly = {.interval_ms = DAY_S * 1000ull, .offset_ms = 3 * HOUR_S * 1000ull};

static void due_times_count_from_midnight(void **state)
{
    (void)state;
    assert_int_equal(plan_due_s(&nightly, 10 * DAY_S + 3 * HOUR_S - 1), 9 * DAY_S + 3 * HOUR_S);
    assert_int_equal(plan_due_s(&nightly, 10 * DAY_S + 3 * HOUR_S), 10 * DAY_S + 3 * HOUR_S);
    assert_int_equal(plan_due_s(&nightly, 1), 0);
    const struct backup_conf hourly = {.interval_ms = HOUR_S * 1000ull, .offset_ms = (DAY_S + 60) * 1000ull};
    assert_int_equal(plan_due_s(&hourly, 5 * HOUR_S + 61), 5 * HOUR_S + 60);
    assert_int_equal(plan_due_s(&(struct backup_conf){0}, DAY_S), 0);
}

/* Each argument, and the result, has a bit for each node. */
static unsigned turns(uint64_t day, unsigned ready, unsigned busy)
{
    const uint64_t now_s = day * DAY_S + 4 * HOUR_S;
    json_t *reports = json_object();
    unsigned found = 0;
    for (unsigned i = 0; i < NODES; i++)
        json_put(reports, names[i],
                 json_pack("{so sb sb}", "due", json_of_u64(now_s - HOUR_S), "is_ready", ready >> i & 1,
                           "is_busy", busy >> i & 1));
    for (unsigned i = 0; i < NODES; i++)
        found |= (unsigned)plan_is_turn_of(reports, names[i], &nightly, now_s) << i;
    json_decref(reports);
    return found;
}

static void one_ready_node_has_the_turn_and_it_moves_on(void **state)
{
    (void)state;
    for (unsigned ready = 0; ready < 1u << NODES; ready++) {
        unsigned had_turn = 0;
        for (uint64_t day = 100; day < 100 + NODES; day++) {
            assert_int_equal(__builtin_popcount(turns(day, ready, 0)), ready != 0);
            had_turn |= turns(day, ready, 0);
        }
        assert_int_equal(had_turn, ready);
    }
}

static void a_busy_node_holds_up_all_others(void **state)
{
    (void)state;
    const unsigned turn = turns(100, 7, 0);
    for (unsigned busy = 1; busy < 1u << NODES; busy++)
        assert_int_equal(turns(100, 7, busy), busy == turn ? turn : 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(due_times_count_from_midnight),
        cmocka_unit_test(one_ready_node_has_the_turn_and_it_moves_on),
        cmocka_unit_test(a_busy_node_holds_up_all_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
