/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/suspects.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_denial_bars_one_topic_for_a_while(void **state)
{
    struct topic_bars bars = {0};
    (void)state;
    topic_bars_put(&bars, topic_bar_of(bytes_str("a\tb"), true, 1));
    assert_true(topic_bars_has(&bars, bytes_str("a\tb"), BAR_DENIED_MS));
    assert_false(topic_bars_has(&bars, bytes_str("a\tc"), 1));
    assert_false(topic_bars_has(&bars, bytes_str("a\tb"), 1 + BAR_DENIED_MS));
}

static void a_control_character_bars_all_topics_with_one(void **state)
{
    struct topic_bars bars = {0};
    (void)state;
    topic_bars_put(&bars, topic_bar_of(bytes_str("a\tb"), false, 1));
    assert_true(topic_bars_has(&bars, bytes_str("x\x7f"), 1));
    assert_true(topic_bars_has(&bars, bytes_str("x\xc2\x9f"), 1));
    assert_false(topic_bars_has(&bars, bytes_str("20 \xc2\xb0 \xe2\x82\xac"), 1));
}

static void a_message_whose_payload_may_be_at_fault_bars_nothing(void **state)
{
    struct topic_bars bars = {0};
    (void)state;
    topic_bars_put(&bars, topic_bar_of(bytes_str("a"), false, 1));
    assert_false(topic_bars_has(&bars, bytes_str("a"), 1));
    assert_false(topic_bars_has(&bars, bytes_str("a\t"), 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_denial_bars_one_topic_for_a_while),
        cmocka_unit_test(a_control_character_bars_all_topics_with_one),
        cmocka_unit_test(a_message_whose_payload_may_be_at_fault_bars_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
