/* SPDX-License-Identifier: Apache-2.0 */
#include "node/retry/mqtt_failure.h"
#include "node/retry/throttle.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { START_MS = 1000000 };

/* Sends as fast as the throttle allows to a server that accepts at once. Returns the number of messages. */
static uint32_t send_for(struct throttle *t, uint64_t *now_ms, uint64_t ms, uint32_t most_a_ms)
{
    uint32_t sent = 0;
    for (const uint64_t until_ms = *now_ms + ms; *now_ms < until_ms; ++*now_ms) {
        for (uint32_t i = 0; i < most_a_ms && !throttle_wait_ms(t, *now_ms); i++, sent++) {
            throttle_on_sent(t, *now_ms);
            throttle_on_accepted(t, *now_ms);
        }
        throttle_tick(t, 100, *now_ms);
    }
    return sent;
}

static void nothing_is_poison_while_the_server_accepts_nothing(void **state)
{
    (void)state;
    for (enum failure_kind kind = FAILURE_REFUSAL; kind <= FAILURE_QUOTA; kind++) {
        struct suspicion s = {0};
        for (uint64_t at = 5; at < 100; at++)
            assert_false(suspicion_add(&s, kind, at, 5));
    }
}

static void a_quota_counts_only_between_accepted_messages(void **state)
{
    struct suspicion s = {0};
    uint64_t accepted = 0;
    (void)state;
    for (int i = 0; i < 100; i++)
        assert_false(suspicion_add(&s, FAILURE_QUOTA, accepted, accepted));
    do
        accepted++;
    while (accepted < 100 && !suspicion_add(&s, FAILURE_QUOTA, accepted, accepted));
    assert_int_equal(accepted, POISON_SERVER_ERRORS);
}

static void a_shutdown_or_takeover_blames_no_message(void **state)
{
    enum failure_kind kind;
    (void)state;
    assert_false(mqtt_failure_of_disconnect(RC_SERVER_SHUTTING_DOWN, &kind));
    assert_false(mqtt_failure_of_disconnect(RC_SESSION_TAKEN_OVER, &kind));
    assert_true(mqtt_failure_of_disconnect(RC_MESSAGE_RATE_TOO_HIGH, &kind));
    assert_int_equal(kind, FAILURE_QUOTA);
    assert_true(mqtt_failure_of_disconnect(RC_MALFORMED_PACKET, &kind));
    assert_int_equal(kind, FAILURE_REFUSAL);
}

static void the_configured_rate_holds_after_an_idle_time(void **state)
{
    struct throttle t = {.rate_max = 90};
    uint64_t now_ms = START_MS;
    (void)state;
    assert_in_range(send_for(&t, &now_ms, 10000, 1000), 900, 903);
    now_ms += 60000;
    assert_in_range(send_for(&t, &now_ms, 1000, 1000), 90, 93);
}

static void the_pause_grows_while_a_quota_lasts(void **state)
{
    struct throttle t = {0};
    uint64_t now_ms = START_MS;
    (void)state;
    throttle_on_quota(&t, now_ms);
    assert_int_equal(throttle_wait_ms(&t, now_ms), THROTTLE_PAUSE_MS_MIN);
    for (int i = 0; i < 30; i++)
        throttle_on_quota(&t, now_ms += throttle_wait_ms(&t, now_ms));
    assert_int_equal(throttle_wait_ms(&t, now_ms), THROTTLE_PAUSE_MS_MAX);
    assert_int_equal(t.window, 1);
}

static void an_overrun_lowers_the_rate_until_the_limit_is_gone(void **state)
{
    struct throttle t = {0};
    uint64_t now_ms = START_MS;
    (void)state;
    send_for(&t, &now_ms, 100, 1);
    throttle_on_overrun(&t, now_ms);
    throttle_on_overrun(&t, now_ms); /* nothing was accepted in between */
    assert_in_range(send_for(&t, &now_ms, 10000, 1), 750, 753);
    send_for(&t, &now_ms, 10 * 60 * 1000, 1);
    assert_false(throttle_is_on(&t));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_poison_while_the_server_accepts_nothing),
        cmocka_unit_test(a_quota_counts_only_between_accepted_messages),
        cmocka_unit_test(a_shutdown_or_takeover_blames_no_message),
        cmocka_unit_test(the_configured_rate_holds_after_an_idle_time),
        cmocka_unit_test(the_pause_grows_while_a_quota_lasts),
        cmocka_unit_test(an_overrun_lowers_the_rate_until_the_limit_is_gone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
