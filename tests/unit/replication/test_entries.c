/* SPDX-License-Identifier: Apache-2.0 */
/* A batch of any size takes effect as a whole or not at all, wherever its leader ends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/replication/entries.h"
#include "storage/walk.h"
#include "tests/store/mem.h"

enum { BYTES_MAX = 300, CHUNKS = 20, ENTRIES_MAX = 100 };

static uint64_t meta_rows; /* before the batch */

static void apply(struct store *rows, const struct store_batch *b)
{
    assert_int_equal(store_commit(rows, &b, 1), OK);
}

static struct store *rows_new(void)
{
    struct store *rows = store_new_mem();
    struct store_batch b;
    store_batch_init(&b);
    store_batch_put(&b, STORE_SUBS, bytes_str("old/1"), bytes_str("x"));
    store_batch_put(&b, STORE_SUBS, bytes_str("old/2"), bytes_str("x"));
    store_batch_put(&b, STORE_META, bytes_str("number"), bytes_str("1"));
    apply(rows, &b);
    meta_rows = store_count(rows, STORE_META);
    store_batch_fini(&b);
    return rows;
}

/* A record that is put and deleted again shows whether the order is kept. */
static void entries_make(struct entries *out, size_t bytes_max)
{
    static const uint8_t chunk[100];
    struct store_batch b;
    store_batch_init(&b);
    store_batch_put(&b, STORE_HANDOFF, bytes_str("short-lived"), bytes_str("x"));
    store_batch_del_prefix(&b, STORE_SUBS, bytes_str("old/"));
    for (int i = 0; i < CHUNKS; i++)
        store_batch_put(&b, STORE_QUEUE, bytes_of(&(uint8_t){(uint8_t)i}, 1), bytes_of(chunk, sizeof chunk));
    store_batch_del(&b, STORE_HANDOFF, bytes_str("short-lived"));
    store_batch_put(&b, STORE_STATE, bytes_str("state"), bytes_str("x"));
    entries_of_batch(out, &b, bytes_max);
    assert_true(store_batch_is_empty(&b));
    store_batch_fini(&b);
}

/* Returns whether the rows have the batch. */
static bool is_applied(struct store *rows)
{
    const bool has_it = store_count(rows, STORE_STATE) == 1;
    assert_int_equal(store_count(rows, STORE_QUEUE), has_it ? CHUNKS : 0);
    assert_int_equal(store_count(rows, STORE_SUBS), has_it ? 0 : 2);
    assert_int_equal(store_count(rows, STORE_HANDOFF), 0);
    assert_int_equal(store_count(rows, STORE_META), meta_rows);
    return has_it;
}

/* Applies at most so many entries, and returns their number. */
static uint32_t entries_apply(struct entries *e, struct store *rows, uint32_t entries_max)
{
    enum err result = OK;
    uint32_t n = 0;
    for (; n < entries_max && (result = entries_next(e, BYTES_MAX)) == OK; n++) {
        assert_true(e->entry.n < BYTES_MAX + 100);
        apply(rows, &e->entry);
    }
    assert_int_equal(result, n < entries_max ? ERR_NOTFOUND : OK);
    entries_fini(e);
    return n;
}

/* A new leader, which ends after so many entries. */
static uint32_t lead(struct store *rows, uint32_t entries_max)
{
    struct entries e;
    entries_of_rows(&e, rows);
    return entries_apply(&e, rows, entries_max);
}

static void a_small_batch_is_one_entry(void **state)
{
    struct store *rows = rows_new();
    struct entries e;
    (void)state;
    entries_make(&e, 1 << 20);
    assert_int_equal(entries_next(&e, BYTES_MAX), OK);
    apply(rows, &e.entry);
    assert_true(is_applied(rows));
    assert_int_equal(entries_apply(&e, rows, ENTRIES_MAX), 0);
    assert_int_equal(lead(rows, ENTRIES_MAX), 0);
    store_close(rows);
}

static void a_large_batch_is_whole_or_absent_after_any_entry(void **state)
{
    uint32_t whole = 0, end = 0;
    (void)state;
    for (bool is_cut = true; is_cut; end++) {
        struct store *rows = rows_new();
        struct entries e;
        assert_true(end < ENTRIES_MAX);
        entries_make(&e, BYTES_MAX);
        is_cut = entries_apply(&e, rows, end) == end;
        assert_true(is_cut || is_applied(rows));
        lead(rows, 1);
        assert_true(lead(rows, ENTRIES_MAX) < ENTRIES_MAX);
        const bool has_it = is_applied(rows);
        assert_true(has_it || !whole);
        whole += has_it;
        store_close(rows);
    }
    assert_in_range(whole, 3, end - 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_small_batch_is_one_entry),
        cmocka_unit_test(a_large_batch_is_whole_or_absent_after_any_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
