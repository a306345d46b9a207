/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/group.h"
#include "cluster/raft/ops.h"
#include "cluster/raft/rows.h"
#include "tests/store/raft_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* What the simulator does not try: limits, bad input, and stores that cannot be opened. */

static struct raft_rig rig;
static struct store_batch batch;
static uint64_t epoch;

static int stored(void **state)
{
    (void)state;
    rig_init(&rig, 1);
    return 0;
}

static int leading(void **state)
{
    struct multiraft_event event;
    stored(state);
    if (rig_start(&rig, 1) != OK || !multiraft_event_take(rig.node, &event) || event.kind != MULTIRAFT_LEAD)
        return -1;
    epoch = event.index;
    return 0;
}

static int ended(void **state)
{
    (void)state;
    store_batch_fini(&batch);
    rig_fini(&rig);
    return 0;
}

static enum err submit(void)
{
    uint64_t index;
    enum err e = multiraft_submit(rig.node, 0, epoch, &batch, &index);
    store_batch_reset(&batch);
    return e;
}

static void row_add(uint32_t number, uint32_t bytes)
{
    uint8_t key[4];
    be32_put(key, number);
    memset(store_batch_reserve(&batch, STORE_QUEUE, bytes_of(key, sizeof key), bytes), 'x', bytes);
}

static void settle(void)
{
    while (rig_turn(&rig))
        ;
}

static void the_longest_key_and_the_largest_batch_are_stored(void **state)
{
    uint8_t key[OPS_KEY_MAX] = {1};
    struct store_reader *reader;
    struct store_op row;
    uint32_t bytes = MULTIRAFT_BATCH_BYTES_MAX - OPS_HEAD_BYTES - OPS_KEY_MAX;
    (void)state;
    memset(store_batch_reserve(&batch, STORE_GOT, bytes_of(key, sizeof key), bytes), 'x', bytes);
    assert_int_equal(submit(), OK);
    settle();
    assert_int_equal(store_reader_new(&reader, rig.conf.store), OK);
    assert_int_equal(store_read_begin(reader), OK);
    assert_int_equal(rows_seek(reader, 1, 0, bytes_of(NULL, 0), &row), OK);
    assert_true(row.table == STORE_GOT && bytes_eq(row.key, bytes_of(key, sizeof key)) &&
                row.value.n == bytes);
    assert_int_equal(rows_next(reader, 1, &row), ERR_NOTFOUND);
    store_reader_free(reader);
}

static void what_cannot_be_replicated_is_refused_whole(void **state)
{
    uint8_t key[OPS_KEY_MAX + 1] = {0};
    (void)state;
    row_add(1, MULTIRAFT_BATCH_BYTES_MAX);
    assert_int_equal(submit(), ERR_LIMIT);
    row_add(1, 1);
    store_batch_del(&batch, STORE_QUEUE, bytes_of(key, sizeof key));
    assert_int_equal(submit(), ERR_INVALID);
    store_batch_if_starts(&batch, STORE_QUEUE, bytes_str("k"), bytes_str("v"));
    row_add(1, 1);
    assert_int_equal(submit(), ERR_INVALID);
    epoch++;
    row_add(1, 1);
    assert_int_equal(submit(), ERR_CLOSED);
    assert_false(rig_turn(&rig));
}

static void a_full_window_waits_for_the_disk(void **state)
{
    (void)state;
    row_add(1, MULTIRAFT_WINDOW_BYTES_MAX);
    assert_int_equal(submit(), OK);
    row_add(2, 1);
    assert_int_equal(submit(), ERR_AGAIN);
    settle();
    row_add(2, 1);
    assert_int_equal(submit(), OK);
}

/* Lets a commit of one small row last for `ms`. The store flushes its journal at the beginning of it. */
static void small_commit_last(uint64_t ms)
{
    row_add(0, 1);
    assert_int_equal(submit(), OK);
    multiraft_flush(rig.node, rig.now_ms);
    assert_non_null(rig.batch);
    rig_store(&rig, rig.batch);
    for (const uint64_t until_ms = rig.now_ms + ms; rig.now_ms < until_ms; rig.now_ms += 50)
        multiraft_flush(rig.node, rig.now_ms);
    rig.batch = NULL;
    multiraft_on_commit(rig.node, OK, rig.now_ms);
}

static void a_commit_that_flushes_the_journal_has_the_time_for_that(void **state)
{
    enum { ROWS = 10000, ROW_BYTES = 1000 };
    (void)state;
    assert_int_equal(store_journal_open(rig.conf.store), OK);
    store_journal_set(rig.conf.store, UINT32_MAX, 0);
    for (uint32_t i = 0; i < ROWS; i++)
        row_add(i, ROW_BYTES);
    assert_int_equal(
        store_commit_by(rig.conf.store, &(const struct store_batch *){&batch}, 1, STORE_UNDER_LOAD), OK);
    store_batch_reset(&batch);
    assert_false(store_journal_is_empty(rig.conf.store));

    small_commit_last(rig.conf.hang_ms + 500);
    assert_true(store_journal_is_empty(rig.conf.store));
    assert_int_equal(rig.node->delay_ms, 0);
    assert_false(rig.node->is_slow);

    settle();
    small_commit_last(1500);
    assert_true(rig.node->is_slow);
}

static void a_dropped_copy_is_deleted_in_small_commits(void **state)
{
    enum { ROWS = 2000, ROW_BYTES = 1000 };
    (void)state;
    for (uint32_t i = 0; i < ROWS; i++)
        row_add(i, ROW_BYTES);
    assert_int_equal(submit(), OK);
    settle();
    group_leave(&rig.node->groups[0], 0);
    for (uint64_t left = ROWS, turns = 0; left; rig.now_ms++) {
        rig_turn(&rig);
        uint64_t now_left = store_count(rig.conf.store, ROWS_TABLE);
        assert_in_range(left - now_left, 0, rig.conf.piece_bytes / ROW_BYTES);
        assert_in_range(++turns, 0, 1000);
        left = now_left;
    }
}

static void a_store_with_another_number_of_groups_is_refused(void **state)
{
    (void)state;
    rig.conf.groups = 2;
    assert_int_equal(rig_start(&rig, 1), ERR_INVALID);
}

static void a_store_of_a_newer_program_is_refused(void **state)
{
    (void)state;
    store_batch_put(&batch, RECORDS_TABLE, bytes_str("n"), bytes_of((uint8_t[]){8, RECORDS_FORMAT + 1}, 2));
    rig_store(&rig, &batch);
    assert_int_equal(rig_start(&rig, 1), ERR_VERSION);
}

static void a_store_without_its_node_record_is_damaged(void **state)
{
    (void)state;
    store_batch_del(&batch, RECORDS_TABLE, bytes_str("n"));
    store_batch_del(&batch, RECORDS_TABLE, bytes_str("N"));
    rig_store(&rig, &batch);
    assert_int_equal(rig_start(&rig, 1), ERR_CORRUPT);
}

static void a_gap_in_the_log_is_damage(void **state)
{
    struct store_reader *reader;
    struct group_record record;
    (void)state;
    assert_int_equal(store_reader_new(&reader, rig.conf.store), OK);
    assert_int_equal(store_read_begin(reader), OK);
    assert_int_equal(group_record_get(reader, 0, &record), OK);
    store_reader_free(reader);
    record.last_index++;
    group_record_put(&batch, 0, &record);
    rig_store(&rig, &batch);
    assert_int_equal(rig_start(&rig, 1), OK);
    struct multiraft_group_info info;
    multiraft_group_info(rig.node, 0, &info);
    assert_true(info.has_copy && info.is_damaged);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_longest_key_and_the_largest_batch_are_stored, leading, ended),
        cmocka_unit_test_setup_teardown(what_cannot_be_replicated_is_refused_whole, leading, ended),
        cmocka_unit_test_setup_teardown(a_full_window_waits_for_the_disk, leading, ended),
        cmocka_unit_test_setup_teardown(a_commit_that_flushes_the_journal_has_the_time_for_that, leading,
                                        ended),
        cmocka_unit_test_setup_teardown(a_dropped_copy_is_deleted_in_small_commits, leading, ended),
        cmocka_unit_test_setup_teardown(a_store_with_another_number_of_groups_is_refused, stored, ended),
        cmocka_unit_test_setup_teardown(a_store_of_a_newer_program_is_refused, stored, ended),
        cmocka_unit_test_setup_teardown(a_store_without_its_node_record_is_damaged, stored, ended),
        cmocka_unit_test_setup_teardown(a_gap_in_the_log_is_damage, stored, ended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
