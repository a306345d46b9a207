/* SPDX-License-Identifier: Apache-2.0 */
#include "node/kit/traffic.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { START_MS = 1000000 };

static void a_steady_rate_is_measured_at_every_moment(void **state)
{
    struct traffic t = {0};
    (void)state;
    for (uint64_t age_ms = 10; age_ms < 30000; age_ms += 10) {
        traffic_advance(&t, START_MS + age_ms);
        t.current[TRAFFIC_IN]++;
        if (age_ms >= TRAFFIC_SPAN_MS_MIN)
            assert_in_range(traffic_rate_tenths(t, TRAFFIC_IN, START_MS + age_ms, age_ms), 990, 1010);
        assert_int_equal(traffic_rate_tenths(t, TRAFFIC_OUT, START_MS + age_ms, age_ms), 0);
    }
}

static void a_burst_is_forgotten_after_two_periods(void **state)
{
    struct traffic t = {0};
    (void)state;
    traffic_advance(&t, START_MS);
    t.current[TRAFFIC_OUT] = 5000;
    assert_int_equal(traffic_rate_tenths(t, TRAFFIC_OUT, START_MS, 1), 50000);
    assert_true(traffic_rate_tenths(t, TRAFFIC_OUT, START_MS + TRAFFIC_PERIOD_MS, 60000) > 0);
    assert_int_equal(traffic_rate_tenths(t, TRAFFIC_OUT, START_MS + 2 * TRAFFIC_PERIOD_MS, 60000), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_steady_rate_is_measured_at_every_moment),
        cmocka_unit_test(a_burst_is_forgotten_after_two_periods),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
