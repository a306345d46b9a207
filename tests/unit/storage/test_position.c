/* SPDX-License-Identifier: Apache-2.0 */
/* store_position() rises with each durable commit, and is never lower when the store is opened again. */
#include "tests/unit/storage/fixture.h"

static void rows_commit(struct store *s, uint32_t round, enum store_way way)
{
    struct store_batch b = {0};
    for (uint32_t key = 10 * round; key < 10 * round + 10; key++)
        store_batch_put(&b, STORE_DELAYED, bytes_of(&key, sizeof key), bytes_str("value"));
    assert_int_equal(store_commit_by(s, &(const struct store_batch *){&b}, 1, way), OK);
    store_batch_fini(&b);
}

static void a_crash_finds_the_position_of_the_last_commit(void **state)
{
    struct store *s = store_new_mem();
    (void)state;
    for (uint32_t round = 1; round < 300; round++) {
        const uint64_t before = store_position(s);
        store_journal_set(s, 256 << 10, 0);
        rows_commit(s, round, round % 97 ? STORE_UNDER_LOAD : STORE_TO_TABLES);
        assert_true(store_position(s) > before);
        struct store *crashed = store_mem_clone(s);
        assert_in_range(store_position(crashed), store_position(s), store_position(s) + 1000);
        store_close(round % 41 ? crashed : s);
        s = round % 41 ? s : crashed;
    }
    store_close(s);
}

static void only_synced_commits_count_and_a_compaction_loses_none(void **state)
{
    (void)state;
    for (enum store_sync sync = STORE_SYNC_ALWAYS; sync <= STORE_SYNC_OFF; sync++) {
        struct place p;
        place_init_in_memory(&p);
        p.conf.sync = sync;
        struct store *s = place_open(&p);
        const uint64_t opened = store_position(s);
        for (uint32_t round = 0; round < 20 + sync; round++)
            rows_commit(s, round, STORE_TO_TABLES);
        assert_int_equal(store_position(s) > opened, sync == STORE_SYNC_ALWAYS);
        assert_int_equal(store_sync_now(s), OK);
        const uint64_t synced = store_position(s);
        assert_true(opened && synced > opened);
        assert_int_equal(store_compact(s, &(struct store_compaction){0}), OK);
        store_close(s);
        s = place_open(&p);
        assert_true(store_position(s) >= synced);
        rows_commit(s, 100, STORE_TO_TABLES);
        assert_int_equal(store_count(s, STORE_DELAYED), 210 + 10 * sync);
        store_close(s);
        place_fini(&p);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_crash_finds_the_position_of_the_last_commit),
        cmocka_unit_test(only_synced_commits_count_and_a_compaction_loses_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
