/* SPDX-License-Identifier: Apache-2.0 */
/* Users and rules of devices: which of two changes wins, whatever the order; digests; rules as text. */
#include "node/io/devices/registry_merge.h"
#include "node/io/devices/registry_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

static const char hash[] = "$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW";

static struct registry_record user(const char *name, uint64_t stamp)
{
    return (struct registry_record){
        .kind = REGISTRY_USER, .name = bytes_str(name), .value = bytes_str(hash), .stamp = stamp, .node = 1};
}

static struct registry_record gone(const char *name, uint64_t stamp)
{
    struct registry_record m = user(name, stamp);
    m.value = bytes_of(NULL, 0);
    m.is_gone = true;
    return m;
}

static bool merge(struct registry *r, struct registry_record m)
{
    struct store_batch batch;
    store_batch_init(&batch);
    assert_null(registry_judge(&m));
    bool is_new = registry_merge(r, &m, &batch).is_changed;
    assert_int_equal(store_batch_is_empty(&batch), !is_new);
    store_batch_fini(&batch);
    return is_new;
}

static void the_later_change_wins_in_any_order(void **state)
{
    struct registry *a = registry_new(NULL), *b = registry_new(NULL);
    (void)state;
    assert_true(merge(a, user("greta", 5)));
    assert_false(merge(a, user("greta", 5)));
    assert_true(merge(a, gone("greta", 7)));
    assert_false(merge(a, user("greta", 6)));
    assert_true(merge(a, user("olaf", 3)));
    assert_true(merge(b, user("olaf", 3)));
    assert_int_not_equal(registry_digest(a), registry_digest(b));
    assert_true(merge(b, gone("greta", 7)));
    assert_int_equal(registry_digest(a), registry_digest(b));
    assert_null(registry_find(a, REGISTRY_USER, bytes_str("greta")));
    assert_non_null(registry_known(a, REGISTRY_USER, bytes_str("greta")));
    assert_int_equal(registry_count(a, REGISTRY_USER), 1);
    registry_free(a);
    registry_free(b);
}

static void a_stranger_costs_as_much_as_a_user(void **state)
{
    struct registry *r = registry_new(NULL);
    struct registry_account found;
    (void)state;
    assert_int_equal(registry_user(r, bytes_str("greta"), &found), REGISTRY_EMPTY);
    merge(r, gone("anna", 1));
    struct registry_record chief = user("chief", 1);
    chief.is_superuser = true;
    merge(r, chief);
    assert_int_equal(registry_user(r, bytes_str("greta"), &found), REGISTRY_STRANGER);
    assert_string_equal(found.hash, hash);
    assert_false(found.is_superuser);
    assert_int_equal(registry_user(r, bytes_str("chief"), &found), REGISTRY_KNOWN);
    assert_true(found.is_superuser);
    assert_int_equal(registry_user(r, bytes_str("anna"), &found), REGISTRY_STRANGER);
    registry_free(r);
}

static void what_could_not_be_stored_is_as_before(void **state)
{
    struct registry *r = registry_new(NULL);
    struct registry_record before = user("greta", 2), now = gone("greta", 4), other = user("olaf", 4);
    (void)state;
    merge(r, before);
    uint64_t digest = registry_digest(r);
    merge(r, now);
    merge(r, other);
    registry_revert(r, &now, &before);
    registry_revert(r, &other, NULL);
    assert_int_equal(registry_digest(r), digest);
    merge(r, user("greta", 9));
    registry_revert(r, &before, NULL); /* somebody has changed it meanwhile */
    assert_non_null(registry_find(r, REGISTRY_USER, bytes_str("greta")));
    registry_free(r);
}

static void many_tombstones_lose_the_oldest(void **state)
{
    struct registry *r = registry_new(NULL);
    char name[16];
    (void)state;
    for (uint32_t i = 0; i <= REGISTRY_TOMBSTONES_MAX; i++) {
        snprintf(name, sizeof name, "%08u", i);
        merge(r, gone(name, i + 1));
    }
    uint32_t left = registry_places(r, REGISTRY_USER);
    assert_in_range(left, REGISTRY_TOMBSTONES_MAX * 7 / 8, REGISTRY_TOMBSTONES_MAX);
    assert_null(registry_known(r, REGISTRY_USER, bytes_str("00000000")));
    assert_non_null(registry_known(r, REGISTRY_USER, bytes_str(name)));
    registry_free(r);
}

static void rules_are_lines_of_an_acl(void **state)
{
    struct registry *r = registry_new(NULL);
    struct buffer rules = {0};
    struct rules_line l = {.allows = true, .actions = ACL_PUBLISH, .filter = bytes_str("a b/\"\\/#")};
    struct acl_fault fault;
    char room[64];
    size_t n;
    (void)state;
    assert_true(rules_line_put(&rules, &l));
    l = (struct rules_line){.actions = ACL_SUBSCRIBE, .is_eq = true, .filter = bytes_str("#")};
    assert_true(rules_line_put(&rules, &l));
    l.filter = bytes_str("a\nallow all all");
    assert_false(rules_line_put(&rules, &l));
    struct bytes text = bytes_of(rules.p, rules.n), rest = text;
    assert_true(rules_judge_all(text, &fault));
    assert_true(rules_line_next(&rest, &l, room));
    assert_true(bytes_eq(l.filter, bytes_str("a b/\"\\/#")));
    assert_true(rules_line_next(&rest, &l, room));
    assert_true(l.is_eq && !l.allows && bytes_eq(l.filter, bytes_str("#")));
    assert_false(rules_line_next(&rest, &l, room));
    struct registry_record m = {
        .kind = REGISTRY_OF_USER, .name = bytes_str("screen 1"), .value = text, .stamp = 1};
    merge(r, m);
    m = (struct registry_record){
        .kind = REGISTRY_OF_CLIENT, .name = bytes_str("p1"), .value = bytes_str("allow fly a\n"), .stamp = 1};
    merge(r, m);
    char *acl = registry_acl_text(r, &n, false);
    assert_string_equal(acl, "allow client p1 fly a\nallow user \"screen 1\" publish \"a b/\\\"\\\\/#\"\n"
                             "deny user \"screen 1\" subscribe eq #\n");
    free(acl);
    acl = registry_acl_text(r, &n, true); /* rules of a later version: nobody gets more than they say */
    assert_int_equal(strncmp(acl, "deny client p1 all\n", 19), 0);
    struct acl *a = acl_parse_joined(bytes_of(acl, n), bytes_str("allow all all\n"), ACL_DENY, &fault);
    assert_non_null(a);
    assert_string_equal(acl_rule(a, 0)->why, "Denied by ACL entry 1 of the dashboard");
    assert_string_equal(acl_rule(a, 3)->why, "Denied by line 1 of the ACL");
    assert_true(bytes_eq(acl_text(a), bytes_str("allow all all\n")));
    acl_unref(a);
    free(acl);
    free(rules.p);
    registry_free(r);
}

static void what_is_no_record(void **state)
{
    char long_name[REGISTRY_NAME_MAX + 2];
    struct registry_record m = user("greta", 1);
    (void)state;
    memset(long_name, 'a', sizeof long_name - 1);
    long_name[sizeof long_name - 1] = 0;
    assert_null(registry_judge(&m));
    m.stamp = UINT64_MAX;
    assert_non_null(registry_judge(&m));
    m = user(long_name, 1);
    assert_non_null(registry_judge(&m));
    m = user("greta", 1);
    m.value = bytes_str("plain");
    assert_non_null(registry_judge(&m));
    m = (struct registry_record){.kind = REGISTRY_OF_ALL, .name = bytes_str("greta"), .stamp = 1};
    assert_non_null(registry_judge(&m));
}

/* Adds 40 kB of entries about topics that begin with `letter`, behind one denial. */
static void long_acl_put(struct registry *r, char letter, uint64_t stamp)
{
    static char text[REGISTRY_RULES_BYTES_MAX];
    struct merge_lineage lineage;
    int n = snprintf(text, sizeof text, "deny publish %c/valve\n", letter);
    for (int i = 0; i < 100; i++)
        n += snprintf(text + n, sizeof text - (size_t)n, "allow publish %c/%0400d\n", letter, i);
    struct registry_record m = {.kind = REGISTRY_OF_ALL,
                                .name = bytes_str("all"),
                                .value = bytes_str(text),
                                .stamp = stamp,
                                .node = stamp};
    registry_lineage_make(&m, NULL, &lineage);
    assert_true(merge(r, m));
}

static void acls_that_are_too_long_together_keep_their_denials(void **state)
{
    struct registry *a = registry_new(NULL), *b = registry_new(NULL);
    struct bytes all = bytes_str("all");
    (void)state;
    long_acl_put(a, 'a', 5);
    long_acl_put(b, 'b', 6);
    assert_true(merge(a, *registry_find(b, REGISTRY_OF_ALL, all)));
    const struct registry_record *both = registry_find(a, REGISTRY_OF_ALL, all);
    assert_true(merge(b, *both));
    assert_int_equal(registry_digest(a), registry_digest(b));
    assert_true(both->value.n > REGISTRY_RULES_BYTES_MAX - 500);
    assert_true(bytes_starts(both->value, bytes_str("deny publish b/valve\ndeny publish a/valve\n")) ||
                bytes_starts(both->value, bytes_str("deny publish a/valve\ndeny publish b/valve\n")));
    registry_free(a);
    registry_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_later_change_wins_in_any_order),
        cmocka_unit_test(a_stranger_costs_as_much_as_a_user),
        cmocka_unit_test(what_could_not_be_stored_is_as_before),
        cmocka_unit_test(many_tombstones_lose_the_oldest),
        cmocka_unit_test(rules_are_lines_of_an_acl),
        cmocka_unit_test(what_is_no_record),
        cmocka_unit_test(acls_that_are_too_long_together_keep_their_denials),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
