/* SPDX-License-Identifier: Apache-2.0 */

/* A store with a journal keeps the contract of one without, through failed commits and crashes. */

#include "tests/unit/series.h"
#include "tests/unit/storage/random_ops.h"

#include "storage/journal_block.h"
#include "storage/scrub.h"
#include "storage/store_ops.h"
#include "tests/store/mem_file.h"

#include <pthread.h>

enum { LIMIT = 1 << 20 };

static struct place place;
static struct store_batch batch;

static int setup(void **state)
{
    (void)state;
    place_init(&place);
    place.conf.sync = STORE_SYNC_ALWAYS;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    store_batch_fini(&batch);
    place_fini(&place);
    return 0;
}

static uint32_t format_max;

static struct store *journaled(struct store *s)
{
    store_journal_set(s, LIMIT, format_max);
    return s;
}

static enum err commit_by(struct store *s, enum store_way way)
{
    return store_commit_by(s, &(const struct store_batch *){&batch}, 1, way);
}

/* Puts or deletes ten records from this number on. */
static void commit_ten(struct store *s, uint32_t first, const char *value, enum store_way way)
{
    uint8_t key[4];
    store_batch_reset(&batch);
    for (uint32_t i = first; i < first + 10; i++) {
        be32_put(key, i);
        if (value)
            store_batch_put(&batch, STORE_QUEUE, bytes_of(key, sizeof key), bytes_str(value));
        else
            store_batch_del(&batch, STORE_QUEUE, bytes_of(key, sizeof key));
    }
    CHECK(commit_by(s, way) == OK);
}

static void flush_all(struct store *s)
{
    while (!store_journal_is_empty(s))
        assert_int_equal(store_journal_flush(s), OK);
}

static uint32_t format_of(struct store *s)
{
    struct store_reader *r;
    struct bytes value;
    assert_int_equal(store_look_begin(&r, s), OK);
    assert_int_equal(store_get(r, STORE_META, bytes_str(STORE_FORMAT_KEY), &value), OK);
    const uint32_t format = be32_get(value.p);
    store_look_end(r);
    return format;
}

static void check(const struct model *m, struct store *s)
{
    struct store_reader *r;
    assert_int_equal(store_look_begin(&r, s), OK);
    model_check(m, r);
    store_look_end(r);
    check_counts(m, s);
}

/* ---- against the model ---- */

struct workload {
    struct model now;
    struct store_batch lazy; /* the commits since the last one that is durable for sure */
    struct model durable;
    uint32_t commits; /* each stores its number */
};

static void workload_commit(struct workload *h, struct store *s, struct random *r)
{
    const enum store_way way = random_below(r, 40) ? STORE_AT_REST + random_below(r, 3) : STORE_TO_TABLES;
    store_batch_reset(&batch);
    for (uint32_t n = 1 + random_below(r, 30); n || batch.is_open; n -= n > 0)
        random_op(r, &batch);
    uint8_t number[4];
    be32_put(number, ++h->commits);
    store_batch_put(&batch, STORE_META, bytes_str("last"), bytes_of(number, sizeof number));
    store_mem_fail_next(s, ERR_IO, random_below(r, format_max == 2 ? 10 : 40) == 0);
    const enum err e = commit_by(s, way);
    store_mem_fail_next(s, OK, 0);
    if (e != OK)
        return;
    model_apply(&h->now, &batch);
    store_batch_append(&h->lazy, &batch);
    if (way == STORE_LAZILY)
        return;
    store_batch_reset(&h->lazy);
    model_fini(&h->durable);
    model_copy(&h->durable, &h->now);
    store_batch_put(&h->lazy, STORE_META, bytes_str("last"), bytes_of(number, sizeof number));
}

/* A crash leaves the last durable commit, or a whole lazy one behind it. */
static void workload_crash(struct workload *h, struct store *s)
{
    struct store_op op;
    struct store_reader *r;
    struct bytes last;
    assert_int_equal(store_journal_open(s), OK);
    assert_int_equal(store_look_begin(&r, s), OK);
    bool is_reached = store_get(r, STORE_META, bytes_str("last"), &last) != OK;
    store_batch_reset(&batch);
    for (size_t at = 0; !is_reached && store_batch_next(&h->lazy, &at, &op);) {
        store_batch_add(&batch, &op);
        is_reached = op.table == STORE_META && bytes_eq(op.value, last);
    }
    store_look_end(r);
    assert_true(is_reached);
    model_apply(&h->durable, &batch);
    model_fini(&h->now);
    model_copy(&h->now, &h->durable);
    struct store_batch replayed = h->lazy; /* op points into it */
    store_batch_init(&h->lazy);
    if (batch.ops)
        store_batch_add(&h->lazy, &op);
    store_batch_fini(&replayed);
}

static void run_model(uint64_t seed)
{
    struct random r = random_of(seed);
    struct workload h = {0};
    struct pinned pinned;
    struct store *s = store_new_mem();
    uint32_t journaled_n = 0;
    model_begin(&h.now);
    model_begin(&h.durable);
    pinned_begin(&pinned, s, &h.now);
    for (int round = 0; round < 150; round++) {
        store_journal_set(s, 60000u << seed % 4 * 2, random_below(&r, 50) ? format_max : 2);
        workload_commit(&h, s, &r);
        journaled_n += !store_journal_is_empty(s);
        if (random_below(&r, 20) == 0)
            assert_int_equal(store_journal_flush(s), OK);
        if (random_below(&r, 10) == 0)
            pinned_renew(&pinned, &h.now);
        if (random_below(&r, 15) == 0)
            workload_crash(&h, s);
        check(&h.now, s);
    }
    assert_true(journaled_n > 50);
    pinned_end(&pinned);
    flush_all(s);
    check(&h.now, s);
    assert_int_equal(store_count(s, STORE_JOURNAL), 0);
    store_close(s);
    model_fini(&h.now);
    model_fini(&h.durable);
    store_batch_fini(&h.lazy);
}

static void random_commits_failures_and_crashes(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= series_size(4, 200); seed++)
        run_model(seed);
}

/* A memtable of this size takes several commits to flush, and old records are deleted in some of them. */
static void a_crash_during_a_flush_loses_nothing(void **state)
{
    enum { COMMITS_A_MEMTABLE = LIMIT / 5000, STEP = 25 };
    (void)state;
    for (uint32_t commits = COMMITS_A_MEMTABLE; commits < 3 * COMMITS_A_MEMTABLE; commits += STEP) {
        struct store *s = journaled(store_new_mem());
        for (uint32_t i = commits; i; i--) /* the oldest records have the keys that are flushed last */
            commit_ten(s, 10 * i, "queued", STORE_UNDER_LOAD);
        assert_int_equal(store_journal_open(s), OK);
        assert_int_equal(store_count(s, STORE_QUEUE), 10 * commits);
        store_close(s);
    }
}

/* ---- the file ---- */

static struct mem_file *file_of(struct store *s)
{
    return container_of(s->journal_file, struct mem_file, base);
}

/* Returns how many syncs the file got for the last 100 of 300 commits. */
static unsigned steady_syncs(struct store *s, uint32_t first)
{
    for (uint32_t i = 0; i < 300; i++) {
        file_of(s)->syncs = i == 200 ? 0 : file_of(s)->syncs;
        commit_ten(s, first + 10 * i, "queued", STORE_UNDER_LOAD);
    }
    assert_int_equal(store_count(s, STORE_JOURNAL), 1);
    return file_of(s)->syncs;
}

static void commits_return_to_the_file_after_a_crash_and_after_its_failure(void **state)
{
    struct store *s = journaled(store_new_mem());
    (void)state;
    assert_int_equal(steady_syncs(s, 0), 100);
    assert_int_equal(store_journal_open(s), OK);
    assert_int_equal(steady_syncs(s, 3000), 100);
    file_of(s)->fails_to_sync = true;
    for (uint32_t i = 0; i < 100; i++)
        commit_ten(s, 6000 + 10 * i, "in the table", STORE_UNDER_LOAD);
    file_of(s)->fails_to_sync = false;
    assert_int_equal(steady_syncs(s, 7000), 100);
    assert_int_equal(store_journal_open(s), OK);
    assert_int_equal(store_count(s, STORE_QUEUE), 10000);
    store_close(s);
}

/* Five records in the table precede each range, whose first five records change the same keys for the last
 * time. */
static void a_crash_after_any_commit_brings_back_no_older_value(void **state)
{
    struct store *s = store_new_mem();
    struct model m;
    char value[16];
    (void)state;
    model_begin(&m);
    for (uint32_t i = 0; i < 400; i++) {
        store_journal_set(s, LIMIT, i % 200 < 5 ? 2 : 3);
        snprintf(value, sizeof value, "%u", i);
        commit_ten(s, i % 200 < 10 ? 10 * (i % 5) : 50 + 10 * (i % 7), i % 3 ? value : NULL,
                   STORE_UNDER_LOAD);
        model_apply(&m, &batch);
        struct store *crashed = store_mem_clone(s);
        check(&m, crashed);
        store_close(crashed);
    }
    model_fini(&m);
    store_close(s);
}

static void the_scrub_finds_a_lost_block_and_the_journal_is_flushed(void **state)
{
    struct store *s = journaled(store_new_mem());
    struct store_reader *r;
    (void)state;
    for (uint32_t i = 0; i < 10; i++)
        commit_ten(s, 10 * i, "queued", STORE_UNDER_LOAD);
    memset(file_of(s)->bytes.p + 7 * JOURNAL_BLOCK_BYTES, 0, JOURNAL_BLOCK_BYTES);
    assert_int_equal(store_look_begin(&r, s), OK);
    assert_int_equal(scrub_step(&(struct scrub){0}, r, &(struct scrub_step){.bytes_max = UINT64_MAX}), OK);
    store_look_end(r);
    for (uint32_t i = 10; i < 15; i++)
        commit_ten(s, 10 * i, "queued", STORE_UNDER_LOAD);
    assert_int_equal(store_journal_open(s), OK);
    assert_int_equal(store_count(s, STORE_QUEUE), 150);
    store_close(s);
}

/* ---- in LMDB ---- */

static void a_record_that_is_deleted_meanwhile_never_reaches_its_table(void **state)
{
    struct store *s = journaled(place_open(&place));
    (void)state;
    for (uint32_t i = 0; i < 50; i++) {
        commit_ten(s, 10 * i, "queued", STORE_UNDER_LOAD);
        assert_int_equal(store_count(s, STORE_QUEUE), 10);
        assert_int_equal(s->counts[STORE_QUEUE], 0);
        commit_ten(s, 10 * i, NULL, STORE_UNDER_LOAD);
    }
    store_close(s);
}

static void the_journal_stays_short(void **state)
{
    struct store *s = journaled(place_open(&place));
    const uint32_t commits_a_memtable = LIMIT / 5000;
    (void)state;
    for (uint32_t i = 0; i < 5 * commits_a_memtable; i++) {
        commit_ten(s, 10 * i, "queued", STORE_UNDER_LOAD);
        assert_in_range(store_count(s, STORE_JOURNAL), 1, 2 * commits_a_memtable);
    }
    store_close(s);
}

static void only_a_store_with_a_journal_has_a_newer_format(void **state)
{
    struct store *s = journaled(place_open(&place));
    (void)state;
    commit_ten(s, 0, "at rest", STORE_AT_REST);
    assert_int_equal(format_of(s), 1);
    commit_ten(s, 10, "under load", STORE_UNDER_LOAD);
    assert_int_equal(format_of(s), format_max);
    commit_ten(s, 20, "lazy", STORE_LAZILY);
    store_close(s);
    s = place_open(&place);
    assert_int_equal(format_of(s), 1);
    assert_int_equal(s->counts[STORE_QUEUE], 30);
    store_close(s);
}

static void a_small_store_has_no_journal(void **state)
{
    (void)state;
    place.conf.map_bytes_max = 64 << 20;
    struct store *s = journaled(place_open(&place));
    commit_ten(s, 0, "under load", STORE_UNDER_LOAD);
    assert_true(store_journal_is_empty(s));
    store_close(s);
}

static void compaction_keeps_the_journal(void **state)
{
    struct store *s = journaled(place_open(&place));
    (void)state;
    commit_ten(s, 0, "before", STORE_UNDER_LOAD);
    assert_int_equal(store_compact(s, &(struct store_compaction){0}), OK);
    assert_int_equal(format_of(s), format_max);
    commit_ten(s, 10, "after", STORE_UNDER_LOAD);
    assert_int_equal(store_journal_open(s), OK);
    assert_int_equal(store_count(s, STORE_QUEUE), 20);
    store_close(s);
}

static void a_store_whose_journal_has_a_gap_does_not_open(void **state)
{
    struct store *s = journaled(place_open(&place));
    (void)state;
    for (uint32_t i = 0; i < 3; i++)
        commit_ten(s, 10 * i, "queued", STORE_UNDER_LOAD);
    store_batch_reset(&batch);
    store_batch_del(&batch, STORE_JOURNAL, bytes_of((uint8_t[8]){[7] = 1}, 8));
    if (format_max == 2)
        assert_int_equal(s->ops->commit(s, &(const struct store_batch *){&batch}, 1), OK);
    else
        s->journal_file->remove(s->journal_file);
    assert_int_equal(store_journal_open(s), ERR_CORRUPT);
    store_close(s);
    assert_int_equal(store_open_lmdb(&s, &place.conf), ERR_CORRUPT);
    assert_non_null(strstr(place.last, "the journal cannot be read"));
}

static void a_file_that_is_deleted_under_load_costs_nothing(void **state)
{
    struct store *s = journaled(place_open(&place));
    char path[128];
    (void)state;
    place_path(&place, JOURNAL_FILE_NAME, path);
    for (uint32_t i = 0; i < 40; i++) {
        commit_ten(s, 10 * i, "queued", STORE_UNDER_LOAD);
        assert_true(i != 10 || unlink(path) == 0);
    }
    assert_int_equal(access(path, F_OK), 0);
    assert_int_equal(store_journal_open(s), OK);
    assert_int_equal(store_count(s, STORE_QUEUE), 400);
    store_close(s);
}

/* ---- readers in other threads ---- */

static atomic_bool is_over;

/* Commits take turns in adding the next ten records and deleting the oldest ten. */
static void *reader_run(void *store)
{
    for (uint32_t newest = 0; !atomic_load(&is_over);) {
        struct store_walk w = {.table = STORE_QUEUE};
        uint32_t n = 0, first = 0;
        CHECK(store_look_begin(&w.reader, store) == OK);
        for (; store_walk_next(&w); n++) {
            first = n ? first : be32_get(w.key.p);
            CHECK(w.result == OK && be32_get(w.key.p) == first + n);
        }
        store_look_end(w.reader);
        CHECK((n == 10 || n == 20) && first % 10 == 0 && first >= newest);
        newest = first;
    }
    return NULL;
}

static void readers_see_whole_commits_while_memtables_change(void **state)
{
    struct store *s = store_new_mem();
    pthread_t reader;
    (void)state;
    store_journal_set(s, 30000, format_max);
    commit_ten(s, 0, "v", STORE_TO_TABLES);
    atomic_store(&is_over, false);
    assert_int_equal(pthread_create(&reader, NULL, reader_run, s), 0);
    for (uint32_t i = 1; i < 1500; i++) {
        commit_ten(s, 10 * i, "v", i % 17 ? STORE_UNDER_LOAD : STORE_TO_TABLES);
        commit_ten(s, 10 * i - 10, NULL, STORE_LAZILY);
    }
    atomic_store(&is_over, true);
    assert_int_equal(pthread_join(reader, NULL), 0);
    store_close(s);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

/* So few deletions would never fill the journal by their number. */
static void deleted_large_values_give_their_space_back(void **state)
{
    static char value[32 << 10];
    struct store *s = journaled(place_open(&place));
    uint64_t full, used, max;
    (void)state;
    memset(value, 'x', sizeof value - 1);
    for (uint32_t i = 0; i < 500; i += 10)
        commit_ten(s, i, value, STORE_TO_TABLES);
    store_usage(s, &full, &max);
    for (uint32_t i = 0; i < 500; i += 10)
        commit_ten(s, i, NULL, STORE_UNDER_LOAD);
    store_usage(s, &used, &max);
    assert_false(store_journal_is_empty(s));
    assert_in_range(used, 0, full / 2);
    store_close(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(random_commits_failures_and_crashes),
        TEST(a_crash_during_a_flush_loses_nothing),
        TEST(a_record_that_is_deleted_meanwhile_never_reaches_its_table),
        TEST(the_journal_stays_short),
        TEST(deleted_large_values_give_their_space_back),
        TEST(only_a_store_with_a_journal_has_a_newer_format),
        TEST(a_small_store_has_no_journal),
        TEST(compaction_keeps_the_journal),
        TEST(a_store_whose_journal_has_a_gap_does_not_open),
        TEST(readers_see_whole_commits_while_memtables_change),
    };
    const struct CMUnitTest of_file[] = {
        TEST(commits_return_to_the_file_after_a_crash_and_after_its_failure),
        TEST(a_crash_after_any_commit_brings_back_no_older_value),
        TEST(a_file_that_is_deleted_under_load_costs_nothing),
        TEST(the_scrub_finds_a_lost_block_and_the_journal_is_flushed),
    };
    format_max = 2;
    int failed = cmocka_run_group_tests_name("in_the_table", tests, NULL, NULL);
    format_max = 3;
    failed += cmocka_run_group_tests_name("in_the_file", tests, NULL, NULL);
    return failed + cmocka_run_group_tests(of_file, NULL, NULL);
}
