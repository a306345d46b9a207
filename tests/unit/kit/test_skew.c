/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/kit/skew.h"

static const uint64_t now_ms = 1700000000000;

static void expect_skew(struct skew s, int64_t ahead_ms, uint64_t doubt_ms)
{
    assert_int_equal(s.ahead_ms, (uint64_t)ahead_ms);
    assert_int_equal(s.doubt_ms, doubt_ms);
}

static void clocks_that_agree_shift_nothing(void **state)
{
    (void)state;
    expect_skew(skew_of(now_ms - 1, now_ms, 2), 0, 0);
    expect_skew(skew_of(now_ms - 800, now_ms, 2), 0, 800);
    expect_skew(skew_of(now_ms + 800, now_ms, 2), 0, 802);
}

static void clocks_that_differ(void **state)
{
    (void)state;
    expect_skew(skew_of(now_ms + 60000, now_ms, 2), 60000, 0);
    expect_skew(skew_of(now_ms - 60000, now_ms, 300), -60000, 300);
}

static void a_late_answer_is_no_other_clock(void **state)
{
    (void)state;
    expect_skew(skew_of(now_ms - 3000, now_ms, 3001), 0, 3000);
}

static void the_more_exact_one_counts_if_it_fits(void **state)
{
    const struct skew exact = skew_of(now_ms + 60000, now_ms, 2),
                      slow = skew_of(now_ms + 58000, now_ms, 3000);
    (void)state;
    expect_skew(skew_best(exact, 1000, slow), 60000, 0);
    expect_skew(skew_best(slow, 1000, exact), 60000, 0);
    expect_skew(skew_best(exact, 3600000, slow), 60000, 720); /* clocks drift */
    expect_skew(skew_best(exact, 86400000, slow), 58000, 3000);
    expect_skew(skew_best(exact, 1000, skew_of(now_ms - 60000, now_ms, 3000)), -60000,
                3000); /* it has slept */
}

/* However far their clock is off, and whenever they have read it. */
static void the_true_moment_is_within_the_doubt(void **state)
{
    enum { EXACT_MS = 25 };
    (void)state;
    for (int64_t off = -5000; off <= 5000; off += 37) {
        for (uint64_t within = 0; within < 4000; within += 211) {
            for (uint64_t ago = 0; ago <= within; ago += 1 + within / 5) {
                const struct skew s = skew_of(now_ms - ago + (uint64_t)off, now_ms, within);
                const uint64_t latest = skew_latest(s, now_ms + (uint64_t)off);
                assert_in_range(now_ms, latest - 2 * s.doubt_ms - EXACT_MS, latest + EXACT_MS);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clocks_that_agree_shift_nothing),
        cmocka_unit_test(clocks_that_differ),
        cmocka_unit_test(a_late_answer_is_no_other_clock),
        cmocka_unit_test(the_more_exact_one_counts_if_it_fits),
        cmocka_unit_test(the_true_moment_is_within_the_doubt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
