/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/login/revocations.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static bool merged(struct revocations *r, json_t *item, uint64_t now_ms)
{
    assert_non_null(item);
    const bool is_news = revocation_merge(r, item, now_ms);
    json_decref(item);
    return is_news;
}

static void stamps_order_logins_whatever_the_clocks_say(void **state)
{
    struct revocations *r = revocations_new();
    (void)state;
    assert_true(merged(r, revocation_item("user:ann", 5000, 0), 10));
    assert_false(merged(r, revocation_item("user:ann", 5000, 0), 20));
    assert_false(merged(r, revocation_item("user:ann", 4000, 0), 20));
    assert_true(revocations_cover(r, &(struct token_view){.user = "ann", .stamp = 4999}, 30));
    assert_false(revocations_cover(r, &(struct token_view){.user = "anna", .stamp = 4999}, 30));
    const struct token_view later = {.user = "ann", .stamp = revocations_next_stamp(r, 100), .age_ms = 1000};
    assert_false(revocations_cover(r, &later, 30));
    assert_int_equal(revocations_next_stamp(r, 6000), 6000);
    revocations_free(r);
}

static void logins_of_earlier_releases_are_compared_by_age(void **state)
{
    struct revocations *r = revocations_new();
    (void)state;
    assert_true(merged(r, revocation_item("password", 5000, 300), 100));
    assert_true(revocations_cover(r, &(struct token_view){.user = "ann", .age_ms = 400}, 200));
    assert_false(revocations_cover(r, &(struct token_view){.user = "ann", .age_ms = 399}, 200));
    /* 0.2.0 passes a login of single sign-on on without its entry. */
    assert_false(revocations_cover(r, &(struct token_view){.user = "oidc:1", .age_ms = 400}, 200));
    revocations_free(r);
}

static void a_revocation_is_sent_as_long_as_a_login_can_live(void **state)
{
    struct revocations *r = revocations_new();
    json_t *items = json_array();
    (void)state;
    assert_true(merged(r, revocation_item("proxy", 5000, 1), 0));
    revocations_items(r, TOKEN_LIFE_MS - 1, items);
    assert_int_equal(json_array_size(items), 0);
    revocations_items(r, TOKEN_LIFE_MS - 2, items);
    assert_int_equal(json_int(json_object_get(json_array_get(items, 0), "record"), "age", 0),
                     TOKEN_LIFE_MS - 1);
    json_decref(items);
    revocations_free(r);
}

static void damaged_items_are_skipped(void **state)
{
    struct revocations *r = revocations_new();
    (void)state;
    assert_false(merged(r, json_object(), 0));
    assert_false(
        merged(r, json_pack("{ss s{si si}}", "kind", "revocation", "record", "stamp", 1, "age", 0), 0));
    assert_false(merged(
        r, json_pack("{ss ss s{si si}}", "kind", "token", "name", "proxy", "record", "stamp", 1, "age", 0),
        0));
    assert_false(merged(r, revocation_item("proxy", 0, 0), 0));
    assert_false(merged(r, revocation_item("proxy", INT64_MAX, 0), 0));
    assert_false(merged(r, revocation_item("proxy", 1, -1), 0));
    assert_false(merged(r, revocation_item("proxy", 1, TOKEN_LIFE_MS), 0));
    revocations_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stamps_order_logins_whatever_the_clocks_say),
        cmocka_unit_test(logins_of_earlier_releases_are_compared_by_age),
        cmocka_unit_test(a_revocation_is_sent_as_long_as_a_login_can_live),
        cmocka_unit_test(damaged_items_are_skipped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
