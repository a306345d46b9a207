/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/fleet/judge/judge.h"
#include "proto/base/hash.h"

enum {
    CONNECT = 1 << FLEET_CONNECT,
    SERVICE = 1 << FLEET_SERVICE,
    LOGIN = 1 << FLEET_LOGIN,
    PUBLISH = 1 << FLEET_PUBLISH,
    RECEIVE = 1 << FLEET_RECEIVE,
    WORKS = CONNECT | LOGIN | PUBLISH | RECEIVE,
    DAY_S = 86400,
};

static const struct fleet_conf conf = {.min_devices = 3, .min_percent = 10, .delay_ms = 15000};
static struct known_devices known;
static struct fleet_verdict verdict;
static uint32_t now_s;

/* The devices from `first` on, which all do the same, spread over their interval. */
struct group {
    uint32_t first, n, every_s;
    uint8_t worked, failed;
    uint32_t network; /* another number gives them other addresses */
    bool has_random_ids, shares_login, is_retired, is_unlisted;
};

static void group_act(struct known_devices *k, const struct group *g)
{
    static struct fleet_observation v[2000];
    const uint32_t every_s = g->every_s ? g->every_s : 1;
    uint32_t n = 0;
    for (uint32_t i = g->first + now_s % every_s; i < g->first + g->n; i += every_s) {
        const uint32_t origin = (uint32_t)hash_bytes((uint32_t[]){g->shares_login ? 0 : i, g->network}, 8, 1);
        const uint32_t id = (uint32_t)hash_bytes((uint32_t[]){i, g->has_random_ids ? now_s : 0}, 8, 2);
        const bool has_name = g->failed != CONNECT;
        v[n++] = (struct fleet_observation){.keys = {has_name ? id : 0, has_name ? origin : 0},
                                            .origin = origin,
                                            .worked = g->worked,
                                            .failed = g->failed,
                                            .is_retired = g->is_retired,
                                            .is_unlisted = g->is_unlisted};
    }
    known_devices_observe(k, v, n, now_s);
}

/* Returns the number of seconds with an alarm. */
static uint32_t groups_run(uint32_t seconds, const struct group *groups)
{
    uint32_t alarmed = 0;
    while (seconds--) {
        now_s++;
        for (const struct group *g = groups; g->n; g++)
            group_act(&known, g);
        known_devices_expire(&known, 7 * DAY_S, now_s);
        fleet_judge(&verdict, &known, &conf, now_s);
        alarmed += verdict.is_alarm;
    }
    return alarmed;
}
#define RUN(seconds, ...) groups_run(seconds, (struct group[]){__VA_ARGS__, {0}})
#define TEN(...)          ((struct group){.n = 10, __VA_ARGS__})

static int world_reset(void **state)
{
    (void)state;
    known_devices_reset(&known);
    verdict = (struct fleet_verdict){0};
    now_s = 1800000000;
    return 0;
}

static void outage_check(struct group good, enum fleet_step step)
{
    struct group bad = good;
    good.worked = WORKS;
    bad.worked = step > FLEET_LOGIN ? LOGIN : 0;
    bad.failed = (uint8_t)(1 << step);
    world_reset(NULL);
    assert_int_equal(RUN(130, good), 0);
    assert_in_range(verdict.working, good.n * 9 / 10, good.n * 11 / 10);
    RUN(step >= FLEET_LOGIN ? 85 : 140, bad);
    assert_int_equal(RUN(200, bad), 200);
    assert_int_equal(verdict.step, step);
    assert_in_range(verdict.failing, good.n * 9 / 10, good.n * 11 / 10);
    RUN(76, good);
    assert_false(verdict.is_alarm);
    assert_true(known.views[FLEET_BY_ID].n <= KNOWN_DEVICES_MAX);
}

static void each_outage_of_each_fleet_has_an_alarm_until_it_ends(void **state)
{
    (void)state;
    for (enum fleet_step step = 0; step <= FLEET_PUBLISH; step++) {
        outage_check(TEN(.every_s = 1), step);
        outage_check(TEN(.every_s = 60), step);
        outage_check(TEN(.every_s = 60, .has_random_ids = true), step);
        outage_check(TEN(.every_s = 60, .shares_login = true), step);
    }
    outage_check(TEN(.every_s = 1), FLEET_RECEIVE);
    outage_check((struct group){.n = 100000, .every_s = 60}, FLEET_PUBLISH);
    assert_true(verdict.is_estimate);
}

static void an_alarm_outlasts_days_and_devices_that_give_up(void **state)
{
    (void)state;
    RUN(5, TEN(.worked = WORKS));
    RUN(30, TEN(.failed = LOGIN));
    for (int day = 0; day < 20; day++, now_s += DAY_S)
        assert_int_equal(RUN(20, TEN(.failed = LOGIN)), 20);
    assert_int_equal(RUN(20, {0}), 20);
    now_s += 7 * DAY_S;
    assert_int_equal(RUN(20, {0}), 15);
}

static void a_denial_that_is_never_repeated_is_forgotten(void **state)
{
    (void)state;
    RUN(5, TEN(.worked = WORKS));
    RUN(1, TEN(.worked = LOGIN, .failed = PUBLISH));
    assert_true(RUN(20, TEN(.worked = LOGIN)));
    now_s += 7 * DAY_S;
    assert_int_equal(RUN(20, TEN(.worked = LOGIN)), 15);
}

static void devices_that_return_with_other_names_end_the_alarm(void **state)
{
    (void)state;
    RUN(5, TEN(.worked = WORKS));
    assert_true(RUN(30, TEN(.failed = LOGIN)));
    RUN(30, TEN(.first = 100, .worked = WORKS));
    assert_false(verdict.is_alarm);
}

static void strangers_raise_no_alarm(void **state)
{
    (void)state;
    const struct group unknown = {.first = 100, .n = 200, .failed = LOGIN},
                       far = TEN(.network = 1, .failed = LOGIN);
    RUN(5, TEN(.worked = WORKS));
    assert_int_equal(RUN(200, unknown, far, TEN(.network = 1, .failed = CONNECT)), 0);
    assert_int_equal(known.views[FLEET_BY_ID].n, 10);
    RUN(60, TEN(.worked = WORKS, .every_s = 60));
    assert_int_equal(RUN(300, TEN(.worked = WORKS, .every_s = 60), TEN(.failed = LOGIN)), 0);
}

static void few_broken_devices_raise_no_alarm(void **state)
{
    (void)state;
    const struct group others = {.first = 10, .n = 200, .worked = WORKS};
    RUN(5, {.n = 1, .worked = WORKS, .has_random_ids = true});
    assert_int_equal(RUN(100, {.n = 1, .worked = LOGIN, .failed = PUBLISH, .has_random_ids = true}), 0);
    assert_int_equal(verdict.failing, 1);
    RUN(5, TEN(.worked = WORKS), others);
    assert_int_equal(RUN(100, TEN(.failed = LOGIN), others), 0);
    assert_int_equal(verdict.failing, 10);
}

static void bans_deletions_and_failovers_raise_no_alarm(void **state)
{
    (void)state;
    RUN(5, TEN(.worked = WORKS));
    assert_int_equal(RUN(25, TEN(.failed = SERVICE)) + RUN(100, {0}) + RUN(5, TEN(.worked = WORKS)), 0);
    assert_int_equal(RUN(200, TEN(.failed = LOGIN, .is_retired = true)), 0);
    RUN(1, TEN(.worked = WORKS, .is_unlisted = true));
    assert_int_equal(RUN(200, {.n = 4, .failed = LOGIN}, {.first = 4, .n = 6, .worked = WORKS}), 0);
    RUN(1, TEN(.worked = WORKS, .is_unlisted = true));
    assert_true(RUN(100, TEN(.failed = LOGIN)));
}

static void one_of_two_topics_counts_only_if_it_was_allowed(void **state)
{
    (void)state;
    const struct group status = TEN(.worked = WORKS),
                       data = TEN(.worked = LOGIN, .failed = PUBLISH, .every_s = 30);
    RUN(1, TEN(.worked = WORKS, .failed = PUBLISH));
    assert_int_equal(RUN(200, status, data) + RUN(100, status), 0);
    RUN(80, status, data);
    assert_int_equal(RUN(200, status, data), 200);
    RUN(50, status);
    assert_false(verdict.is_alarm);
}

static void a_device_that_works_at_another_node_does_not_fail(void **state)
{
    (void)state;
    struct known_devices other = {0};
    for (int i = 0; i < 30; i++) {
        struct buffer out = {0};
        group_act(&other, &TEN(.worked = WORKS));
        known_devices_write(&other, &out);
        assert_false(known_devices_merge(&known, bytes_of(out.p, out.n - 1), now_s));
        assert_true(known_devices_merge(&known, buffer_bytes(&out), now_s));
        buffer_fini(&out);
        assert_int_equal(RUN(3, TEN(.failed = LOGIN)), 0);
        assert_int_equal(verdict.working, 10);
    }
    assert_true(RUN(30, TEN(.failed = LOGIN)));
    known_devices_reset(&other);
}

static void a_clock_that_is_set_back_keeps_no_alarm(void **state)
{
    (void)state;
    RUN(5, TEN(.worked = WORKS));
    assert_true(RUN(30, TEN(.worked = LOGIN, .failed = PUBLISH)));
    now_s -= DAY_S;
    RUN(20, TEN(.worked = WORKS));
    assert_false(verdict.is_alarm);
}

/* Returns the time at which the outage began. */
static uint32_t restart_in_an_outage(void)
{
    world_reset(NULL);
    RUN(5, TEN(.worked = WORKS));
    assert_true(RUN(30, TEN(.worked = LOGIN, .failed = PUBLISH)));
    now_s += 30;
    verdict = (struct fleet_verdict){.trouble_s = verdict.trouble_s, .restored_s = now_s};
    return verdict.trouble_s;
}

static void restored_failures_wait_for_present_evidence(void **state)
{
    (void)state;
    restart_in_an_outage();
    assert_int_equal(RUN(60, {0}), 0);
    assert_int_equal(RUN(100, TEN(.worked = WORKS)), 0);

    const uint32_t since_s = restart_in_an_outage();
    assert_int_equal(RUN(100, TEN(.worked = LOGIN, .failed = PUBLISH)), 100 - 15);
    assert_int_equal(verdict.trouble_s, since_s);

    restart_in_an_outage();
    assert_int_equal(RUN(100, {0}), 100 - DEVICE_MINUTE_S);
}

static void one_broken_device_degrades_only_a_small_fleet(void **state)
{
    const struct group broken = {.n = 1, .failed = LOGIN};
    for (uint32_t n = 2; n <= 11; n++) {
        world_reset(state);
        RUN(5, {.n = n, .worked = WORKS});
        assert_false(verdict.is_degraded);
        assert_int_equal(RUN(200, broken, {.first = 1, .n = n - 1, .worked = WORKS}), 0);
        assert_int_equal(verdict.failing, 1);
        assert_int_equal(verdict.is_degraded, n <= 10);
    }
}

#define JUDGE_TEST(name) cmocka_unit_test_setup_teardown(name, world_reset, world_reset)

int main(void)
{
    const struct CMUnitTest tests[] = {
        JUDGE_TEST(each_outage_of_each_fleet_has_an_alarm_until_it_ends),
        JUDGE_TEST(an_alarm_outlasts_days_and_devices_that_give_up),
        JUDGE_TEST(a_denial_that_is_never_repeated_is_forgotten),
        JUDGE_TEST(devices_that_return_with_other_names_end_the_alarm),
        JUDGE_TEST(strangers_raise_no_alarm),
        JUDGE_TEST(few_broken_devices_raise_no_alarm),
        JUDGE_TEST(one_broken_device_degrades_only_a_small_fleet),
        JUDGE_TEST(bans_deletions_and_failovers_raise_no_alarm),
        JUDGE_TEST(one_of_two_topics_counts_only_if_it_was_allowed),
        JUDGE_TEST(a_device_that_works_at_another_node_does_not_fail),
        JUDGE_TEST(restored_failures_wait_for_present_evidence),
        JUDGE_TEST(a_clock_that_is_set_back_keeps_no_alarm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
