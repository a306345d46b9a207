/* SPDX-License-Identifier: Apache-2.0 */
/* The node's own time over a restart, and the vote on the date. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/core/clock/date.h"
#include "node/core/clock/own_time.h"
#include "tests/store/mem.h"

enum { DAY_MS = 24 * 3600 * 1000 };
static const uint64_t began_ms = 1700000000000;

struct begun {
    uint64_t own_ms;
    int64_t ahead_ms;
};

/* A start of the node, which stores what the next one is to know, or cannot. */
static struct begun begin(struct store *s, const char *start, uint64_t mono_ms, uint64_t clock_ms, enum err e)
{
    struct store_reader *r;
    struct store_batch b;
    const struct store_batch *batches[1] = {&b};
    const struct own_time_machine m = {clock_ms, mono_ms, bytes_str(start)};
    store_batch_init(&b);
    assert_int_equal(store_reader_new(&r, s), OK);
    assert_int_equal(store_read_begin(r), OK);
    const struct own_time_start now = own_time_begin(r, &b, &m);
    store_read_end(r);
    store_reader_free(r);
    store_mem_fail_next(s, e, e != OK);
    assert_int_equal(store_commit(s, batches, 1), e);
    store_batch_fini(&b);
    return (struct begun){now.own_ms, now.machine_ahead_ms};
}

static void expect(struct begun b, uint64_t own_ms, int64_t ahead_ms)
{
    assert_int_equal(b.own_ms, own_ms);
    assert_int_equal(b.ahead_ms, ahead_ms);
}

/* Whoever sets the clock, and whether or not that could be stored. */
static void a_machine_that_goes_on(void **state)
{
    struct store *s = store_new_mem();
    (void)state;
    expect(begin(s, "one", 5000, began_ms, OK), began_ms, 0);
    expect(begin(s, "one", 9000, began_ms + 4000 + DAY_MS, ERR_NOSPC), began_ms + 4000, DAY_MS);
    expect(begin(s, "one", 10000, began_ms + 5000 - DAY_MS, OK), began_ms + 5000, -DAY_MS);
    store_close(s);
}

/* Only its clock can tell how long it was off; and when that one has begun anew, no time has passed. */
static void a_machine_that_was_off(void **state)
{
    struct store *s = store_new_mem();
    (void)state;
    expect(begin(s, "one", 5000, began_ms, OK), began_ms, 0);
    expect(begin(s, "one", 5000, began_ms + DAY_MS, OK), began_ms, DAY_MS);
    expect(begin(s, "two", 100, began_ms + DAY_MS + 60000, OK), began_ms + 60000, DAY_MS);
    /* The node has not run, so nothing has confirmed that minute. */
    expect(begin(s, "three", 100, 1000, OK), began_ms, 1000 - (int64_t)began_ms);
    expect(begin(s, "", 100, 2000, OK), began_ms + 1000, 1000 - (int64_t)began_ms);
    store_close(s);
}

static void most_clocks_give_the_date(void **state)
{
    const int64_t clocks_ms[] = {DAY_MS, 5, -5};
    const struct date_vote vote = date_elect(clocks_ms, 3, DAY_MS);
    (void)state;
    assert_int_equal(vote.ahead_ms, 5);
    assert_true(vote.has_majority);
    assert_false(date_elect(clocks_ms, 1, 0).has_majority);
}

static void of_two_clocks_the_steady_one_counts(void **state)
{
    const int64_t clocks_ms[] = {DAY_MS, 5};
    (void)state;
    assert_int_equal(date_elect(clocks_ms, 2, 0).ahead_ms, 5);
    assert_int_equal(date_elect(clocks_ms, 2, DAY_MS).ahead_ms, DAY_MS);
    assert_false(date_elect(clocks_ms, 2, 0).has_majority);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_machine_that_goes_on),
        cmocka_unit_test(a_machine_that_was_off),
        cmocka_unit_test(most_clocks_give_the_date),
        cmocka_unit_test(of_two_clocks_the_steady_one_counts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
