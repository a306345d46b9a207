/* SPDX-License-Identifier: Apache-2.0 */

/* Damaged pages are found when the store is opened, and LMDB never works on one. */

#include "tests/unit/storage/page_rig.h"

#include "storage/scrub.h"

#include <signal.h>

static void file_fill_page(const struct image *f, size_t pgno, int byte)
{
    uint8_t page[PAGE];
    memset(page, byte, sizeof page);
    file_patch(f, pgno * PAGE, page, sizeof page);
}

static void expect_refused(struct place *p, const char *reason)
{
    struct store *s = NULL;
    assert_int_equal(store_open_lmdb(&s, &p->conf), ERR_CORRUPT);
    assert_non_null(strstr(p->last, reason));
}

/* Deletes the queue record by record, as acknowledgements do, which makes LMDB merge neighbouring pages. 0: a
 * commit was refused as corrupt, and the other table is still whole. */
static int queue_drain(struct store *s)
{
    char name[32];
    uint8_t buf[9000];
    enum err e = OK;
    for (unsigned i = 0; e == OK && i < RECORDS; i++)
        e = del_prefix_one(s, STORE_QUEUE, key_of(name, i));
    for (unsigned i = 0; i < RECORDS; i++) {
        if (value_n(s, STORE_RETAINED, key_of(name, i)) != value_of(buf, i).n)
            return 2;
    }
    return e == ERR_CORRUPT ? 0 : 1;
}

static void test_writer_does_not_merge_with_a_damaged_page(void **state)
{
    struct rig *g = *state;
    const struct image *f = &g->image;
    for (unsigned leaf = 1; leaf < 4; leaf++) {
        image_save(f, f->n);
        file_fill_page(f, queue_leaf(f, leaf), 0);
        assert_int_equal(in_child(&g->place, queue_drain), 0);
        image_save(f, f->n);
        file_patch(f, queue_leaf(f, leaf) * PAGE, f->p + queue_leaf(f, leaf + 1) * PAGE, PAGE);
        assert_int_equal(in_child(&g->place, queue_drain), 0);
    }
}

/* The number of whole records that a walk over the queue finds; *has_error: it met damage. */
static unsigned queue_walk(struct place *p, bool *has_error)
{
    struct store *s = place_open(p);
    struct store_walk w = {.table = STORE_QUEUE};
    unsigned whole = 0;
    assert_int_equal(store_look_begin(&w.reader, s), OK);
    *has_error = false;
    while (store_walk_next(&w)) {
        whole += w.result == OK;
        *has_error |= w.result != OK;
    }
    *has_error |= w.result != ERR_NOTFOUND;
    store_look_end(w.reader);
    store_close(s);
    return whole;
}

/* Flips one bit in each byte of a range. */
static void expect_flips_noticed(struct rig *g, size_t from, size_t n)
{
    const struct image *f = &g->image;
    for (size_t at = from; at < from + n; at++) {
        bool has_error;
        const uint8_t flipped = f->p[at] ^ (uint8_t)(2u << at % 3);
        file_patch(f, at, &flipped, 1);
        unsigned whole = queue_walk(&g->place, &has_error);
        if (!has_error && whole != RECORDS)
            fail_msg("byte %zu of page %zu: %u records, and no error", at % PAGE, at / PAGE, whole);
        file_patch(f, at, f->p + at, 1);
    }
}

static void test_flipped_bit_hides_no_record_unnoticed(void **state)
{
    struct rig *g = *state;
    const size_t pages[] = {root_of(&g->image, "queue"), queue_leaf(&g->image, 1)};
    for (size_t i = 0; i < array_len(pages); i++) {
        expect_flips_noticed(g, pages[i] * PAGE, sizeof(struct lmdb_page_head) + 4);
        expect_flips_noticed(g, node_at(&g->image, pages[i], 1), sizeof(struct lmdb_node) + 10);
    }
}

static void test_damaged_overflow_page_loses_one_record(void **state)
{
    struct rig *g = *state;
    const struct image *f = &g->image;
    const struct lmdb_node node = node_of(f, queue_leaf(f, 0), 0);
    size_t pgno;
    bool has_error;
    assert_int_equal(node.flags, LMDB_NODE_OVERFLOW);
    memcpy(&pgno, f->p + node_at(f, queue_leaf(f, 0), 0) + sizeof node + node.key_bytes, sizeof pgno);
    file_fill_page(f, pgno, 0);
    assert_int_equal(queue_walk(&g->place, &has_error), RECORDS - 1);
    assert_non_null(strstr(g->place.last, "table=queue pages=1"));
    assert_int_equal(in_child(&g->place, queue_drain), 0);
}

static void *queue_seek(void *reader)
{
    struct bytes key, value;
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, NULL);
    bool is_reported = store_read_begin(reader) == OK &&
                       store_seek(reader, STORE_QUEUE, bytes_of(NULL, 0), &key, &value) == ERR_CORRUPT;
    return is_reported ? reader : NULL;
}

/* The reader of a worker is used by the main thread first, while the node loads. */
static int reader_changes_thread(struct store *s)
{
    struct store_reader *r;
    pthread_t worker;
    void *result = NULL;
    if (store_look_begin(&r, s) != OK)
        return 1;
    store_read_end(r);
    if (pthread_create(&worker, NULL, queue_seek, r) == 0)
        pthread_join(worker, &result);
    return result ? 0 : 2;
}

static void test_thread_with_blocked_signals_gets_an_error(void **state)
{
    struct rig *g = *state;
    file_fill_page(&g->image, queue_leaf(&g->image, 0), 0);
    assert_int_equal(in_child(&g->place, reader_changes_thread), 0);
}

static void test_table_with_a_damaged_page_is_not_dropped(void **state)
{
    struct rig *g = *state;
    file_fill_page(&g->image, queue_leaf(&g->image, 1), 0);
    struct store *s = place_open(&g->place);
    assert_int_equal(del_prefix_one(s, STORE_QUEUE, bytes_of(NULL, 0)), ERR_CORRUPT);
    assert_int_equal(del_prefix_one(s, STORE_RETAINED, bytes_of(NULL, 0)), OK);
    store_close(s);
}

static void test_free_list_that_names_a_used_page_is_not_used(void **state)
{
    struct rig *g = *state;
    const struct image *f = &g->image;
    const size_t list = meta_of(f)->dbs[0].root, used = root_of(f, "retained");
    const size_t first_pgno_at = node_at(f, list, 0) + sizeof(struct lmdb_node) + 2 * sizeof(size_t);
    file_patch(f, first_pgno_at, &used, sizeof used);
    assert_int_equal(in_child(&g->place, queue_drain), 0);
}

static void test_damaged_name_makes_no_empty_table(void **state)
{
    struct rig *g = *state;
    file_patch(&g->image, name_at(&g->image, "queue"), "quewe", 5);
    expect_refused(&g->place, "the name of a table is damaged");
}

static void test_damaged_page_of_the_meta_table_is_refused(void **state)
{
    struct rig *g = *state;
    struct store *s = place_open(&g->place);
    char name[32];
    uint8_t buf[9000];
    for (unsigned i = 0; i < 100; i++)
        assert_int_equal(put_one(s, STORE_META, key_of(name, i), value_of(buf, i)), OK);
    store_close(s);
    free(g->image.p);
    image_load(&g->image, &g->place);
    /* The record "format" is in the first leaf, which stays whole. */
    file_fill_page(&g->image, node_of(&g->image, root_of(&g->image, "meta"), 1).data_bytes, 0xff);
    expect_refused(&g->place, "the table of users, keys and rules is damaged");
}

static void queue_make_huge(const struct image *f)
{
    const size_t pages = 1 << 18, head_at = name_at(f, "queue") + strlen("queue");
    file_patch(f, head_at + offsetof(struct lmdb_db_head, leaf_pages), &pages, sizeof pages);
}

static void test_huge_table_does_not_delay_the_start(void **state)
{
    struct rig *g = *state;
    const struct image *f = &g->image;
    queue_make_huge(f);
    file_fill_page(f, queue_leaf(f, 1), 0xff);
    store_close(place_open(&g->place));
    assert_string_equal(g->place.last, "storage not_verified table=queue reason=\"too large\"");
}

static void test_an_impossible_count_of_pages_does_not_fill_the_store(void **state)
{
    static const uint8_t value[3 * PAGE];
    struct rig *g = *state;
    const size_t pages = (size_t)1 << 32, head_at = name_at(&g->image, "queue") + strlen("queue");
    uint64_t used, max;
    file_patch(&g->image, head_at + offsetof(struct lmdb_db_head, overflow_pages), &pages, sizeof pages);
    struct store *s = place_open(&g->place);
    assert_int_equal(put_one(s, STORE_QUEUE, bytes_str("more"), bytes_of(value, sizeof value)), OK);
    store_usage(s, &used, &max);
    assert_true(used < max);
    store_close(s);
}

struct findings {
    unsigned pages, records;
    enum store_table table; /* of the last one */
    uint64_t bytes;
};

static void finding_add(void *ctx, enum store_table table, struct bytes key)
{
    struct findings *found = ctx;
    found->pages += !key.n;
    found->records += key.n > 0;
    found->table = table;
}

/* Returns what the store has noted during a pass of small steps, and the bytes that were read. */
static struct findings scrub_pass(struct store *s)
{
    struct findings found = {0}, reported = {0};
    struct scrub scrub = {0};
    struct scrub_step step;
    struct store_reader *r;
    do {
        step = (struct scrub_step){
            .bytes_max = 5000, .on_damage = finding_add, .ctx = &reported, .is_of_file = true};
        assert_int_equal(store_look_begin(&r, s), OK);
        assert_int_equal(scrub_step(&scrub, r, &step), OK);
        scrub_release(r);
        store_look_end(r);
        found.bytes += step.bytes;
    } while (!step.is_pass_done);
    store_damage_take(s, finding_add, &found);
    return found;
}

static uint64_t queue_leaf_bytes(const struct image *f, unsigned leaf)
{
    const size_t pgno = queue_leaf(f, leaf);
    const struct lmdb_page_head *head = (const void *)(f->p + pgno * PAGE);
    uint64_t bytes = 0;
    for (unsigned i = 0; i < (head->lower - sizeof *head) / 2; i++)
        bytes += node_of(f, pgno, i).key_bytes + node_of(f, pgno, i).data_bytes - 4u;
    return bytes;
}

static int scrub_and_drain(struct store *s)
{
    return scrub_pass(s).pages == 1 ? queue_drain(s) : 3;
}

/* A wrong `upper` hides no record from a reader, and makes a writer move the wrong bytes. */
static void test_scrub_verifies_a_huge_table_and_goes_on_behind_damage(void **state)
{
    struct rig *g = *state;
    const struct image *f = &g->image;
    const uint16_t upper = PAGE - 2;
    struct store *s = place_open(&g->place);
    const struct findings whole = scrub_pass(s);
    assert_int_equal(whole.pages + whole.records, 0);
    store_close(s);
    image_save(f, f->n);
    queue_make_huge(f);
    file_fill_page(f, queue_leaf(f, 0), 0xff);
    file_patch(f, queue_leaf(f, 2) * PAGE + offsetof(struct lmdb_page_head, upper), &upper, sizeof upper);
    file_fill_page(f, queue_leaf(f, 3), 0);
    s = place_open(&g->place);
    for (int pass = 0; pass < 2; pass++) { /* the second one meets protected pages */
        const struct findings found = scrub_pass(s);
        assert_true(found.pages == 1 && !found.records && found.table == STORE_QUEUE);
        assert_int_equal(found.bytes, whole.bytes - queue_leaf_bytes(f, 0) - queue_leaf_bytes(f, 2) -
                                          queue_leaf_bytes(f, 3));
    }
    store_close(s);
    image_save(f, f->n);
    queue_make_huge(f);
    file_patch(f, queue_leaf(f, 2) * PAGE + offsetof(struct lmdb_page_head, upper), &upper, sizeof upper);
    assert_int_equal(in_child(&g->place, scrub_and_drain), 0);
}

static void test_damaged_record_of_the_journal_is_flushed_away(void **state)
{
    struct rig *g = *state;
    const struct bytes text = bytes_str("a value in the journal");
    g->place.conf.sync = STORE_SYNC_ALWAYS;
    struct store *s = place_open(&g->place);
    struct store_batch b;
    const struct store_batch *list = &b;
    struct image now;
    char name[32];
    store_journal_set(s, 16 << 20, 2);
    store_batch_init(&b);
    for (unsigned i = 0; i < 10; i++)
        store_batch_put(&b, STORE_SUBS, key_of(name, i), text);
    assert_int_equal(store_commit_by(s, &list, 1, STORE_UNDER_LOAD), OK);
    image_load(&now, &g->place);
    file_patch(&now, image_find(&now, 0, text), "A", 1);
    const struct findings found = scrub_pass(s);
    assert_true(found.records == 1 && found.table == STORE_JOURNAL);
    store_batch_reset(&b);
    store_batch_put(&b, STORE_STATE, key_of(name, 0), text);
    assert_int_equal(store_commit_by(s, &list, 1, STORE_UNDER_LOAD), OK);
    assert_true(store_journal_is_empty(s));
    assert_int_equal(scrub_pass(s).records, 0);
    assert_int_equal(value_n(s, STORE_SUBS, key_of(name, 0)), text.n);
    store_batch_fini(&b);
    store_close(s);
    free(now.p);
}

static void test_deletion_of_damage_spares_whole_records_and_the_format(void **state)
{
    struct rig *g = *state;
    const struct image *f = &g->image;
    char name[32];
    struct store_batch b;
    const size_t node = node_at(f, queue_leaf(f, 0), 1);
    const uint8_t flipped = f->p[node + 20] ^ 1;
    file_patch(f, node + 20, &flipped, 1);
    struct store *s = place_open(&g->place);
    store_batch_init(&b);
    for (unsigned i = 1; i < 3; i++) {
        store_batch_unless_whole(&b, STORE_QUEUE, key_of(name, i));
        store_batch_del(&b, STORE_QUEUE, key_of(name, i));
    }
    store_batch_del(&b, STORE_META, bytes_str(STORE_FORMAT_KEY));
    assert_int_equal(commit_one(s, &b), OK);
    store_batch_fini(&b);
    store_close(s);
    s = place_open(&g->place);
    assert_int_equal(store_count(s, STORE_QUEUE), RECORDS - 1);
    assert_int_equal(scrub_pass(s).records, 0);
    store_close(s);
}

/* Until the flush, the table still has the damaged records that a commit to the journal has repaired. */
static void test_damage_that_the_journal_hides_is_not_found_again(void **state)
{
    struct rig *g = *state;
    const struct image *f = &g->image;
    char name[32];
    struct store_batch b;
    const struct store_batch *list = &b;
    for (unsigned i = 1; i <= 3; i++) {
        const size_t at = node_at(f, queue_leaf(f, 0), i) + 20;
        file_patch(f, at, &(uint8_t){f->p[at] ^ 1}, 1);
    }
    g->place.conf.sync = STORE_SYNC_ALWAYS;
    struct store *s = place_open(&g->place);
    assert_int_equal(scrub_pass(s).records, 3);
    store_journal_set(s, 16 << 20, 2);
    store_batch_init(&b);
    store_batch_put(&b, STORE_QUEUE, key_of(name, 1), bytes_str("whole"));
    store_batch_del(&b, STORE_QUEUE, key_of(name, 2));
    for (unsigned i = 0; i < 10; i++)
        store_batch_put(&b, STORE_SUBS, key_of(name, i), bytes_str("load"));
    assert_int_equal(store_commit_by(s, &list, 1, STORE_UNDER_LOAD), OK);
    assert_false(store_journal_is_empty(s));
    assert_int_equal(scrub_pass(s).records, 1);
    assert_int_equal(store_journal_open(s), OK); /* as after a crash */
    assert_false(store_journal_is_empty(s));
    assert_int_equal(scrub_pass(s).records, 1);
    store_batch_fini(&b);
    store_close(s);
}

static void batch_fill(struct store_batch *b, struct random *r, bool is_growing)
{
    static const uint8_t value[20000];
    uint8_t key[STORE_KEY_MAX] = {0};
    for (unsigned n = random_below(r, 600); n > 0; n--) {
        const enum store_table t = random_below(r, 4) ? STORE_QUEUE : STORE_SUBS;
        random_fill(r, key, 2);
        const struct bytes k = bytes_of(key, t == STORE_QUEUE ? 2 + key[1] * (STORE_KEY_MAX - 2u) / 255 : 2);
        if (random_below(r, is_growing ? 50 : 3) == 0)
            store_batch_del_prefix(b, t, bytes_of(key, 1));
        else
            store_batch_put(b, t, k,
                            bytes_of(value, random_below(r, random_below(r, 8) ? 300 : sizeof value)));
    }
}

/* Deep trees that grow and shrink, keys and values of all sizes, and a free list with overflow pages. */
static void test_undamaged_store_has_no_damaged_page(void **state)
{
    struct rig *g = *state;
    struct random r = random_of(5);
    struct store *s = place_open(&g->place);
    for (unsigned round = 0; round < 60; round++) {
        struct store_batch b;
        store_batch_init(&b);
        batch_fill(&b, &r, round % 30 < 22);
        if (round == 50)
            store_batch_del_prefix(&b, STORE_QUEUE, bytes_of(NULL, 0));
        assert_int_equal(commit_one(s, &b), OK);
        store_batch_fini(&b);
        store_close(s);
        g->place.last[0] = 0;
        s = place_open(&g->place);
        assert_string_equal(g->place.last, "");
    }
    store_close(s);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_writer_does_not_merge_with_a_damaged_page),
        TEST(test_flipped_bit_hides_no_record_unnoticed),
        TEST(test_damaged_overflow_page_loses_one_record),
        TEST(test_thread_with_blocked_signals_gets_an_error),
        TEST(test_table_with_a_damaged_page_is_not_dropped),
        TEST(test_free_list_that_names_a_used_page_is_not_used),
        TEST(test_damaged_name_makes_no_empty_table),
        TEST(test_damaged_page_of_the_meta_table_is_refused),
        TEST(test_huge_table_does_not_delay_the_start),
        TEST(test_an_impossible_count_of_pages_does_not_fill_the_store),
        TEST(test_scrub_verifies_a_huge_table_and_goes_on_behind_damage),
        TEST(test_damaged_record_of_the_journal_is_flushed_away),
        TEST(test_deletion_of_damage_spares_whole_records_and_the_format),
        TEST(test_damage_that_the_journal_hides_is_not_found_again),
        TEST(test_undamaged_store_has_no_damaged_page),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
