/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/rounds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static uint64_t submit(struct rounds *r, uint32_t partition)
{
    rounds_on_batch(r, partition);
    return rounds_begin(r);
}

static void a_lone_batch_never_waits(void **state)
{
    struct rounds r = {0};
    (void)state;
    for (uint32_t partition = 0; partition < 64; partition++) {
        assert_int_equal(submit(&r, partition), 1ull << partition);
        rounds_on_applied(&r, partition);
        assert_int_equal(rounds_begin(&r), 0);
    }
}

static void batches_that_come_during_a_round_share_the_next(void **state)
{
    struct rounds r = {0};
    (void)state;
    rounds_on_batch(&r, 0);
    assert_int_equal(submit(&r, 1), 0x3);
    assert_int_equal(submit(&r, 2), 0);
    assert_int_equal(submit(&r, 0), 0);
    rounds_on_applied(&r, 0);
    assert_int_equal(rounds_begin(&r), 0);
    rounds_on_applied(&r, 1);
    assert_int_equal(rounds_begin(&r), 0x5);
}

static void a_group_without_a_majority_holds_up_one_round(void **state)
{
    struct rounds r = {0};
    (void)state;
    assert_int_equal(submit(&r, 0), 0x1);
    assert_int_equal(submit(&r, 1), 0);
    rounds_on_timeout(&r);
    assert_int_equal(rounds_begin(&r), 0x2);
    rounds_on_applied(&r, 1);
    assert_int_equal(submit(&r, 1), 0x2);
}

static void a_leadership_that_ends_is_neither_awaited_nor_submitted(void **state)
{
    struct rounds r = {0};
    (void)state;
    assert_int_equal(submit(&r, 0), 0x1);
    assert_int_equal(submit(&r, 1), 0);
    assert_int_equal(submit(&r, 2), 0);
    rounds_on_close(&r, 0);
    rounds_on_close(&r, 1);
    assert_int_equal(rounds_begin(&r), 0x4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lone_batch_never_waits),
        cmocka_unit_test(batches_that_come_during_a_round_share_the_next),
        cmocka_unit_test(a_group_without_a_majority_holds_up_one_round),
        cmocka_unit_test(a_leadership_that_ends_is_neither_awaited_nor_submitted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
