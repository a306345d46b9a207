/* SPDX-License-Identifier: Apache-2.0 */

/* A change of what all nodes have: stored, told, or taken back. */

#include "node/admin/replica/change.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <cmocka.h>

/* ---- a store and a loop that do everything at once; they stand in for the real ones ---------------- */

static enum err result;
static unsigned submitted, expected_posts;

void writer_submit(struct writer *w, struct store_batch *batch, writer_done_fn *done, void *ctx)
{
    (void)w;
    submitted++;
    assert_false(store_batch_is_empty(batch));
    done(ctx, batch, result);
}

void offload_expect(struct offload *o)
{
    (void)o;
    expected_posts++;
}

void offload_post(struct offload *o, void (*done)(void *arg), void *arg)
{
    (void)o;
    done(arg);
}

/* ---- what happens, a letter each ------------------------------------------------------------------ */

static char seen[16];

static void see(char what)
{
    seen[strlen(seen)] = what;
}

static void on_revert(void *ctx, const json_t *now, const json_t *before)
{
    (void)ctx;
    assert_string_equal(json_string_value(now), "new");
    see(json_is_null(before) ? 'n' : 'b'); /* there was nothing; there was something before */
}

static void on_stored(void *ctx, const json_t *now, const json_t *before)
{
    (void)ctx;
    (void)now;
    (void)before;
    see('s');
}

static bool tell(void *ctx, json_t *items, void (*done)(void *arg), void *arg)
{
    bool is_waited_for = *(const bool *)ctx;
    see((char)('0' + json_array_size(items)));
    json_decref(items);
    if (is_waited_for)
        done(arg);
    return is_waited_for;
}

static void on_done(void *arg, enum err e)
{
    assert_ptr_equal(arg, seen);
    see(e == OK ? 'k' : 'e');
}

static void check(enum err stored, bool has_others, bool are_waited_for, const char *expected)
{
    struct changes of = {.name = "test", .revert = on_revert, .stored = on_stored};
    struct change *c = change_new(&of);
    of.tell = has_others ? tell : NULL;
    of.tell_ctx = &are_waited_for;
    result = stored;
    memset(seen, 0, sizeof seen);
    change_add(c, json_string("new"), NULL);
    change_add(c, json_string("new"), json_string("old"));
    store_batch_put(&c->batch, STORE_META, bytes_str("k"), bytes_str("v"));
    change_submit(c, on_done, seen);
    assert_string_equal(seen, expected);
}

static void test_what_is_stored_is_told(void **state)
{
    (void)state;
    check(OK, false, false, "ssk");
    check(OK, true, false, "ss2k");
    check(OK, true, true, "ss2k");
}

static void test_what_cannot_be_stored_is_taken_back(void **state)
{
    (void)state;
    check(ERR_NOSPC, true, true, "nbe");
}

/* Of another node: there was nothing new in it. */
static void test_nothing_is_not_stored(void **state)
{
    struct changes of = {.name = "test"};
    (void)state;
    submitted = expected_posts = 0;
    change_submit(change_new(&of), NULL, NULL);
    assert_int_equal(submitted, 0);
    assert_int_equal(expected_posts, 0); /* the loop would wait for a result that never comes */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_is_stored_is_told),
        cmocka_unit_test(test_what_cannot_be_stored_is_taken_back),
        cmocka_unit_test(test_nothing_is_not_stored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
