/* SPDX-License-Identifier: Apache-2.0 */
/* An ACL that is made from its predecessor equals one that is parsed whole, after any series of changes. */

#include "node/rights/acl_reuse.h"
#include "proto/base/buffer.h"
#include "tests/unit/series.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { LINES_MAX = 300, LINE_N = 80 };

struct lines {
    char v[LINES_MAX][LINE_N];
    uint32_t n, random;
};

static uint32_t below(struct lines *l, uint32_t n)
{
    l->random = l->random * 1664525u + 1013904223u;
    return (l->random >> 8) % n;
}

static void line_insert(struct lines *l, uint32_t at)
{
    static const char *const whos[] = {"user u",     "user u", "client c",       "user ::t:u",
                                       "user_re ^u", "cert c", "address 1.2.3.", "all on tcp:l"};
    static const char *const rests[] = {"publish a/b", "all ${username}/#", "subscribe \"a b\"",
                                        "all eq a/#",  "publish a qos=1",   "subscribe $history/#",
                                        "all",         "all a\xc2\xa0/b"};
    const char *who = whos[below(l, 8)], *rest = rests[below(l, 8)];
    const char *effect = below(l, 2) ? "allow" : below(l, 8) ? "deny" : "# deny";
    memmove(l->v[at + 1], l->v[at], (size_t)(l->n++ - at) * LINE_N);
    snprintf(l->v[at], LINE_N, "%s %s%u %s\n", effect, who, (unsigned)below(l, 30), rest);
}

/* Inserts or removes a few lines. */
static void lines_change(struct lines *l)
{
    for (uint32_t edits = below(l, 3); edits; edits--) {
        const uint32_t at = below(l, l->n + 1);
        if (l->n < LINES_MAX - 1 && (at == l->n || below(l, 5) > 1))
            line_insert(l, at);
        else if (at < l->n)
            memmove(l->v[at], l->v[at + 1], (size_t)(--l->n - at) * LINE_N);
    }
}

static struct bytes text_of(const struct lines *l, struct buffer *out)
{
    buffer_fini(out);
    *out = (struct buffer){0};
    buffer_put(out, bytes_str("# entries\n"));
    for (uint32_t i = 0; i < l->n; i++)
        buffer_put(out, bytes_str(l->v[i]));
    return buffer_bytes(out);
}

static void rules_compare(struct acl_rule x, struct acl_rule y)
{
    assert_true(bytes_eq(x.text, y.text) && bytes_eq(x.name, y.name) && bytes_eq(x.filter, y.filter) &&
                bytes_eq(x.listener, y.listener));
    assert_string_equal(x.why, y.why);
    assert_true(x.line == y.line && x.effect == y.effect && x.who == y.who && x.actions == y.actions &&
                x.is_made == y.is_made && x.has_padding == y.has_padding && x.prefix_n == y.prefix_n &&
                x.qos_left_out == y.qos_left_out && !x.pattern == !y.pattern);
}

static void acls_compare(const struct acl *x, const struct acl *y)
{
    assert_int_equal(x->n, y->n);
    assert_int_equal(x->certs_end, y->certs_end);
    assert_memory_equal(x->order, y->order, x->certs_end * sizeof *x->order);
    assert_memory_equal(x->starts, y->starts, sizeof x->starts);
    assert_memory_equal(&x->digests, &y->digests, sizeof x->digests);
    assert_true(x->has_conditions == y->has_conditions && x->names_past == y->names_past &&
                x->has_qualified_names == y->has_qualified_names);
    for (uint32_t i = 0; i < x->n; i++)
        rules_compare(x->rules[i], y->rules[i]);
}

static void changes_give_what_a_whole_reading_gives(void **state)
{
    static const char *const files[] = {
        "deny user u1 all\n", "deny user u2 all\nallow client c3 all\nbuilt_in_database\ndeny all all\n"};
    static struct lines l;
    struct buffer text = {0};
    struct acl_fault fault;
    (void)state;
    for (unsigned seed = 0; seed < series_size(2, 40); seed++) {
        const struct bytes file = bytes_str(files[seed % 2]);
        struct acl *a = acl_parse_joined(bytes_str(""), file, ACL_ALLOW, &fault);
        l = (struct lines){.random = seed};
        for (int step = 0; step < 500; step++) {
            lines_change(&l);
            struct acl *next = acl_parse_changed(a, text_of(&l, &text), &fault);
            struct acl *whole = acl_parse_joined(buffer_bytes(&text), file, ACL_ALLOW, &fault);
            acl_unref(a); /* first, so that ASan finds a view into it */
            assert_true(next && whole);
            acls_compare(next, whole);
            acl_unref(whole);
            a = next;
        }
        acl_unref(a);
    }
    buffer_fini(&text);
}

/* The test marks the rules of the former ACL: a rule that is parsed again has no mark. */
static void only_the_lines_near_a_change_are_parsed(void **state)
{
    enum { MARK = 77 };
    static struct lines l = {.n = LINES_MAX};
    struct buffer text = {0};
    struct acl_fault fault;
    uint32_t parsed = 0;
    (void)state;
    for (uint32_t i = 0; i < l.n; i++)
        snprintf(l.v[i], LINE_N, "allow user press-%u publish hall/%u/#\n", (unsigned)i, (unsigned)i);
    struct acl *a = acl_parse_joined(text_of(&l, &text), bytes_str(""), ACL_DENY, &fault);
    for (uint32_t i = 0; i < a->n; i++)
        a->rules[i].address_bits = MARK;
    snprintf(l.v[100], LINE_N, "deny user greta all\n");
    struct acl *next = acl_parse_changed(a, text_of(&l, &text), &fault);
    for (uint32_t i = 0; i < next->n; i++)
        parsed += next->rules[i].address_bits != MARK;
    assert_in_range(parsed, 1, 16);
    snprintf(l.v[200], LINE_N, "deny greta\n");
    assert_null(acl_parse_changed(next, text_of(&l, &text), &fault));
    assert_int_equal(fault.line, 202);
    acl_unref(a);
    acl_unref(next);
    buffer_fini(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_give_what_a_whole_reading_gives),
        cmocka_unit_test(only_the_lines_near_a_change_are_parsed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
