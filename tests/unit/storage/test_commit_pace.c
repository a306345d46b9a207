/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/commit_pace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { SPACING_US = 4000, COMMIT_US = 300, STEP_US = 50, SECOND_US = 1000000 };

struct counts {
    uint32_t commits, delayed;
};

/* A worker on a simulated clock. period_us 0: one client, which sends when its last change is stored. */
static struct counts run(uint32_t spacing_us, uint32_t period_us, uint32_t seconds)
{
    struct commit_pace p = {.spacing_us = spacing_us};
    struct counts n = {0};
    uint32_t changes = 0, sealed = 0;
    uint64_t done_us = 0;
    for (uint64_t now_us = SECOND_US; now_us < (1ull + seconds) * SECOND_US; now_us += STEP_US) {
        changes += period_us ? now_us % period_us == 0 : !done_us && changes == sealed;
        if (done_us && now_us >= done_us) {
            commit_pace_on_result(&p, changes);
            done_us = 0;
        }
        if (done_us || changes == sealed || commit_pace_due_us(&p, now_us, changes) > now_us)
            continue;
        commit_pace_on_commit(&p, now_us);
        n.commits++;
        n.delayed += p.was_delayed;
        sealed = changes;
        done_us = now_us + COMMIT_US;
    }
    return n;
}

static void steady_load_has_one_commit_in_each_spacing(void **state)
{
    (void)state;
    assert_in_range(run(SPACING_US, 1000, 10).commits, 2500, 2550);
    assert_int_equal(run(0, 1000, 10).commits, 10000);
}

static void rare_commits_are_not_delayed(void **state)
{
    (void)state;
    assert_int_equal(run(SPACING_US, 10000, 10).delayed, 0);
}

static void a_client_that_waits_for_each_commit_keeps_its_rate(void **state)
{
    (void)state;
    assert_true(run(SPACING_US, 0, 10).commits > run(0, 0, 10).commits * 95 / 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(steady_load_has_one_commit_in_each_spacing),
        cmocka_unit_test(rare_commits_are_not_delayed),
        cmocka_unit_test(a_client_that_waits_for_each_commit_keeps_its_rate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
