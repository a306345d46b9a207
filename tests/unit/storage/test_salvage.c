/* SPDX-License-Identifier: Apache-2.0 */

/* Salvages of damaged files, held against what was committed: no wrong value, and no loss without a report.
 */

#include "tests/unit/storage/salvage_rig.h"

#include "storage/lmdb_checkpoint.h"
#include "tests/unit/series.h"

#include <sys/wait.h>

/* Also checks that the original is kept byte for byte, and removes it. */
static void store_replace(struct damaged_store *d, size_t length)
{
    struct salvage *s;
    struct salvage_room room;
    const char *aside;
    char path[256];
    assert_int_equal(salvage_open(&s, d->place.dir), OK);
    const struct outcome o = salvage_check(d, s);
    assert_int_equal(salvage_room_check(s, &room), OK);
    assert_int_equal(salvage_write(s, 0, &aside), OK);
    assert_int_equal(salvage_swap(s), OK);
    snprintf(path, sizeof path, "%s/store", aside);
    uint8_t *kept = mem_alloc(length + 1);
    const int fd = open(path, O_RDONLY);
    assert_int_equal(read(fd, kept, length + 1), length);
    assert_true(memcmp(kept, d->image.p, length) == 0);
    close(fd);
    free(kept);
    store_lmdb_remove(aside);
    salvage_close(s);
    assert_int_equal(store_check(d), 2 * KEYS - o.lost);
}

/* Returns the offset of the table's head. */
static size_t head_find(const struct damaged_store *d, const char *table, struct lmdb_db_head *db)
{
    const size_t name = image_find(&d->image, meta_of(d, true)->meta.dbs[1].root * PAGE, bytes_str(table));
    memcpy(db, d->image.p + name + strlen(table), sizeof *db);
    return name + strlen(table);
}

static size_t root_offset(const struct damaged_store *d, const char *table)
{
    struct lmdb_db_head db;
    head_find(d, table, &db);
    assert_true(db.depth > 1);
    return db.root * PAGE;
}

/* ---- tests ---- */

static void test_a_whole_store_has_no_damage(void **state)
{
    struct damaged_store *d = *state;
    struct salvage *s;
    const struct outcome o = image_check(d, d->image.n);
    assert_false(o.losses.is_damaged);
    assert_int_equal(o.lost + o.reported, 0);
    struct store *store = place_open(&d->place);
    assert_int_equal(salvage_open(&s, d->place.dir), ERR_LOCKED);
    salvage_close(s);
    store_close(store);
}

/* Each commit changes all keys of the one before but the first, so a lost one costs only that key. */
static void test_a_damaged_commit_costs_the_keys_that_it_changed_last(void **state)
{
    struct damaged_store *d = *state;
    uint8_t value[9000];
    for (unsigned commit = 0; commit < JOURNAL_COMMITS; commit++) {
        const unsigned version = d->version - 2 * (JOURNAL_COMMITS - 1 - commit);
        const struct bytes text = version_value(value, 1 + 5 * commit, version);
        struct image before = {mem_dup(d->image.p, d->image.n), d->image.n, ""};
        for (uint8_t *at = d->image.p;
             (at = memmem(at, (size_t)(d->image.p + d->image.n - at), text.p, text.n));)
            memset(at, 0, 12); /* more than can be corrected */
        const struct outcome o = image_check(d, d->image.n);
        assert_int_equal(o.losses.commits, 1);
        assert_false(o.losses.has_unknown_commits);
        assert_int_equal(o.lost, commit + 1 < JOURNAL_COMMITS ? 2 : 2 * JOURNAL_KEYS);
        assert_int_equal(o.reported, o.lost);
        store_replace(d, d->image.n);
        free(d->image.p);
        d->image.p = before.p;
    }
}

static void test_a_wrong_bit_in_a_commit_costs_nothing(void **state)
{
    struct damaged_store *d = *state;
    uint8_t value[9000];
    const struct bytes text = version_value(value, 1 + 5 * (JOURNAL_COMMITS - 1), d->version);
    d->image.p[image_find(&d->image, 0, text)] ^= 1;
    const struct outcome o = image_check(d, d->image.n);
    assert_true(o.losses.is_damaged);
    assert_int_equal(o.lost + o.reported, 0);
    store_replace(d, d->image.n);
    image_save(&d->image, d->image.n);
    assert_int_equal(store_check(d), 2 * KEYS);
    assert_non_null(strstr(d->place.last, "journal_corrected"));
    assert_int_equal(store_check(d), 2 * KEYS);
}

/* Each bit in turn is wrong. The salvage loses nothing, and knows that. */
static void bits_check(struct damaged_store *d, size_t at, size_t n)
{
    for (size_t bit = 8 * at + at % series_size(7, 1); bit < 8 * (at + n); bit += series_size(7, 1)) {
        d->image.p[bit / 8] ^= (uint8_t)(1u << bit % 8);
        const struct outcome o = image_check(d, d->image.n);
        assert_int_equal(o.lost + o.reported + o.losses.commits, 0);
        d->image.p[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

/* Checks the head of the page, the last two entries of a leaf, and the pages below its last two entries. */
static void structure_check(struct damaged_store *d, size_t pgno)
{
    const struct lmdb_pages file = {.page_bytes = PAGE};
    const uint8_t *page = d->image.p + pgno * PAGE;
    const struct lmdb_page_head head = lmdb_page_head(page);
    struct lmdb_entry e;
    bits_check(d, pgno * PAGE, head.flags == LMDB_PAGE_OVERFLOW ? sizeof head : head.lower);
    if (head.flags == LMDB_PAGE_OVERFLOW)
        return;
    for (unsigned n = lmdb_page_entries(&file, page), i = n - 2; i < n; i++) {
        assert_true(lmdb_entry_get(&file, page, i, &e));
        if (head.flags == LMDB_PAGE_LEAF)
            bits_check(d, (size_t)(e.key.p - d->image.p) - sizeof e.node,
                       sizeof e.node + e.key.n + sizeof(size_t));
        if (e.pgno)
            structure_check(d, e.pgno);
    }
}

static void test_a_wrong_bit_in_the_structure_of_the_journal_costs_nothing(void **state)
{
    struct damaged_store *d = *state;
    structure_check(d, root_offset(d, "journal") / PAGE);
    const size_t heads = meta_of(d, true)->meta.dbs[1].root * PAGE;
    bits_check(d, heads, lmdb_page_head(d->image.p + heads).lower);
    bits_check(d, image_find(&d->image, heads, bytes_str("journal")) - 8, 8 + strlen("journal"));
    bits_check(d, (size_t)((uint8_t *)meta_of(d, true) - d->image.p), sizeof(struct lmdb_meta_page));
}

static void test_a_wrong_bit_on_the_way_to_the_file_of_the_journal_costs_nothing(void **state)
{
    struct damaged_store *d = *state;
    struct lmdb_db_head db;
    const size_t head = head_find(d, "journal", &db);
    const struct lmdb_page_head page = lmdb_page_head(d->image.p + db.root * PAGE);
    bits_check(d, db.root * PAGE, page.lower);
    bits_check(d, db.root * PAGE + page.upper, PAGE - page.upper);
    d->image.p[head + offsetof(struct lmdb_db_head, entries)] ^= 1;
    files_save(d, d->image.n);
    assert_int_equal(store_check(d), 2 * KEYS);
}

static void test_wrong_bits_in_the_heads_of_all_tables_cost_nothing(void **state)
{
    struct damaged_store *d = *state;
    const struct lmdb_pages file = {.page_bytes = PAGE};
    const uint8_t *page = d->image.p + meta_of(d, true)->meta.dbs[1].root * PAGE;
    for (unsigned i = 0; i < STORE_TABLES; i++) {
        struct lmdb_entry e;
        assert_true(lmdb_entry_get(&file, page, i, &e));
        uint8_t *head = d->image.p + (e.data.p - d->image.p);
        *(head - 1 - i % 10) ^= 4; /* in the name, or in the node before it */
        head[offsetof(struct lmdb_db_head, entries)] ^= 2;
        head[offsetof(struct lmdb_db_head, root) + 4] ^= 1;
    }
    const struct outcome o = image_check(d, d->image.n);
    assert_true(o.losses.is_damaged && !o.lost && !o.reported && exact_check(d));
    assert_int_equal(o.losses.tables[STORE_PIECES].gaps_n, 0);
}

/* A lost sector may begin or end anywhere in a head, and reads as zeros or ones. */
static void test_a_table_with_a_torn_head_does_not_pass_for_empty(void **state)
{
    static const char *const names[] = {"queue", "journal"};
    struct damaged_store *d = *state;
    for (size_t t = 0; t < array_len(names); t++) {
        struct lmdb_db_head db;
        uint8_t *head = d->image.p + head_find(d, names[t], &db);
        for (size_t cut = 0; cut < sizeof db; cut++)
            for (int way = 0; way < 4; way++) {
                const bool is_front = way % 2;
                memset(is_front ? head : head + cut, way / 2 * 0xff, is_front ? cut : sizeof db - cut);
                image_check(d, d->image.n);
                exact_check(d);
                memcpy(head, &db, sizeof db);
            }
    }
}

static void test_a_wrong_bit_in_the_layout_of_a_branch_leaves_no_gap(void **state)
{
    struct damaged_store *d = *state;
    uint8_t *page = d->image.p + root_offset(d, "queue");
    for (size_t bit = 0, end = 8 * (size_t)lmdb_page_head(page).lower; bit < end; bit += series_size(5, 1)) {
        struct salvage *s;
        page[bit / 8] ^= (uint8_t)(1u << bit % 8);
        files_save(d, d->image.n);
        assert_int_equal(salvage_open_exact(&s, d->place.dir), OK);
        assert_true(salvage_is_whole(s) && !salvage_check(d, s).lost);
        salvage_close(s);
        page[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

static void test_the_file_of_the_journal_is_read_without_its_anchor(void **state)
{
    struct damaged_store *d = *state;
    struct lmdb_db_head db;
    head_find(d, "journal", &db);
    memset(d->image.p + db.root * PAGE, 0, PAGE);
    assert_int_equal(image_check(d, d->image.n).lost, 0);
    store_replace(d, d->image.n);
}

static void test_a_lost_block_of_the_journal_costs_the_keys_that_it_changed_last(void **state)
{
    struct damaged_store *d = *state;
    memset(d->journal.p + 4 * PAGE, 0, PAGE);
    const struct outcome o = image_check(d, d->image.n);
    assert_true(o.losses.commits == 1 && o.losses.has_unknown_commits && o.lost == 2);
    assert_false(exact_check(d));
    store_replace(d, d->image.n);
}

static void test_a_missing_commit_is_reported(void **state)
{
    struct damaged_store *d = *state;
    struct store *s = place_open(&d->place);
    struct store_batch b = {0};
    struct salvage *salvage;
    store_batch_del(&b, STORE_JOURNAL, bytes_of((uint8_t[8]){[7] = 5}, 8));
    assert_int_equal(s->ops->commit(s, &(const struct store_batch *){&b}, 1), OK);
    store_batch_fini(&b);
    free(d->image.p);
    image_load(&d->image, &d->place);
    store_close(s);
    image_save(&d->image, d->image.n);
    assert_int_equal(store_open_lmdb(&s, &d->place.conf), ERR_CORRUPT);
    assert_int_equal(salvage_open(&salvage, d->place.dir), OK);
    const struct outcome o = salvage_check(d, salvage);
    assert_true(o.losses.commits == 1 && o.losses.has_unknown_commits && o.lost == 2);
    salvage_close(salvage);
}

static void test_the_records_below_a_lost_page_are_found(void **state)
{
    struct damaged_store *d = *state;
    memset(d->image.p + root_offset(d, "queue"), 0, PAGE);
    const struct outcome o = image_check(d, d->image.n);
    assert_true(o.losses.is_damaged);
    assert_int_equal(o.lost + o.reported, 0);
    memset(d->image.p + meta_of(d, true)->meta.dbs[1].root * PAGE, 0xff, PAGE);
    assert_true(image_check(d, d->image.n).lost <= 2 * 4); /* those that the last commit has deleted */
    store_replace(d, d->image.n);
}

/* A free page that the list no longer names looks like an orphan, and has outdated records. */
static void test_a_wrong_free_list_hides_no_loss(void **state)
{
    struct damaged_store *d = *state;
    uint8_t *list = d->image.p + meta_of(d, true)->meta.dbs[0].root * PAGE, value[9000];
    const unsigned key = 261; /* the last commit has changed it */
    const struct bytes text = version_value(value, key, d->versions[key]);
    for (uint8_t *at = d->image.p; (at = memmem(at, (size_t)(d->image.p + d->image.n - at), text.p, text.n));)
        *at ^= 1;
    for (size_t at = lmdb_page_head(list).upper; at < PAGE; at += sizeof(size_t))
        for (unsigned bit = 0; bit < 10; bit++) {
            list[at + bit / 8] ^= (uint8_t)(1u << bit % 8);
            assert_true(image_check(d, d->image.n).lost >= array_len(tables));
            list[at + bit / 8] ^= (uint8_t)(1u << bit % 8);
        }
}

/* LMDB reads 152 bytes of a meta page. */
static void test_a_wrong_bit_in_the_older_meta_page_prevents_no_start(void **state)
{
    struct damaged_store *d = *state;
    uint8_t *older = (uint8_t *)meta_of(d, false);
    for (size_t bit = 0; bit < 8 * sizeof(struct lmdb_meta_page); bit += bit < 8 * 144 ? 11 : 1) {
        older[bit / 8] ^= (uint8_t)(1u << bit % 8);
        image_save(&d->image, d->image.n);
        assert_int_equal(store_check(d), 2 * KEYS);
        older[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
}

static void test_a_damaged_newer_meta_page_is_not_taken_for_the_older(void **state)
{
    struct damaged_store *d = *state;
    struct store *s;
    struct lmdb_meta_page *newer = meta_of(d, true);
    newer->meta.magic ^= 4;
    struct outcome o = image_check(d, d->image.n);
    assert_int_equal(store_open_lmdb(&s, &d->place.conf), ERR_CORRUPT);
    assert_true(o.losses.is_damaged);
    assert_int_equal(o.lost + o.reported, 0);
    memset(newer, 0, PAGE);
    o = image_check(d, d->image.n);
    assert_int_equal(store_open_lmdb(&s, &d->place.conf), ERR_CORRUPT);
    assert_true(o.losses.has_unknown_commits);
    assert_in_range(o.lost, 70, 80); /* the last commit */
    store_replace(d, d->image.n);
}

/* After a power cut the meta pages may name pages that never reached the disk. */
static void test_a_checkpoint_counts_and_is_not_applied_to_the_new_store(void **state)
{
    struct damaged_store *d = *state;
    struct lmdb_checkpoint c = {.number = 2, .page = *meta_of(d, true), .boot_id = "another boot"};
    char path[128];
    c.sum = lmdb_checkpoint_sum(&c);
    place_path(&d->place, "checkpoint", path);
    const int fd = open(path, O_WRONLY | O_CREAT, 0600);
    assert_int_equal(write(fd, &c, sizeof c), sizeof c);
    close(fd);
    memset(d->image.p, 0, 2 * PAGE);
    const struct outcome o = image_check(d, d->image.n);
    assert_int_equal(o.lost + o.reported, 0);
    store_replace(d, d->image.n);
}

static void test_an_interrupted_salvage_is_repeated_in_the_same_folder(void **state)
{
    struct damaged_store *d = *state;
    struct salvage *s;
    const char *aside;
    image_save(&d->image, d->image.n - PAGE);
    assert_int_equal(salvage_open(&s, d->place.dir), OK);
    assert_int_equal(salvage_write(s, 0, &aside), OK);
    salvage_close(s);
    store_replace(d, d->image.n - PAGE); /* the teardown would find a second folder */
}

static void test_random_damage(void **state)
{
    struct damaged_store *d = *state;
    struct random r = random_of(103);
    uint8_t *whole = mem_dup(d->image.p, d->image.n);
    const uint32_t pages = (uint32_t)(d->image.n / PAGE), rounds = series_size(100, 40000);
    unsigned damaged = 0, lost = 0, exact = 0;
    for (uint32_t round = 0; round < rounds; round++) {
        const uint32_t kind = random_below(&r, 8);
        const size_t cut = 1 + random_below(&r, random_below(&r, 2) ? 4 * PAGE : (uint32_t)d->image.n);
        const size_t length = kind == 0 ? d->image.n - cut : d->image.n;
        for (uint32_t i = kind == 1 ? 5 : kind > 1; i > 0; i--) {
            uint8_t *page = d->image.p + (size_t)random_below(&r, pages) * PAGE;
            const uint32_t at = kind < 4   ? random_below(&r, PAGE)
                                : kind < 6 ? random_below(&r, 48) /* heads, and the ends of small pages */
                                           : PAGE - 1 - random_below(&r, 200);
            if (kind == 2)
                memset(page + at / 512 * 512, 0, 512);
            else
                page[at] ^= (uint8_t)(1u << random_below(&r, 8));
        }
        const struct outcome o = image_check(d, length);
        damaged += o.losses.is_damaged;
        lost += o.lost;
        exact += o.losses.is_damaged && exact_check(d);
        if (round % 4 == 0 && o.losses.is_damaged)
            store_replace(d, length);
        else if (round % 4 == 0)
            assert_int_equal(store_check(d), 2 * KEYS);
        memcpy(d->image.p, whole, d->image.n);
    }
    print_message("%u of %u files were damaged, and %u records lost\n", damaged, rounds, lost);
    assert_true(damaged > rounds / 4 && exact > damaged / 2);
    free(whole);
}

/* The commits change every record, and go on until one is refused. */
static unsigned lost_after_late_bit(struct damaged_store d, size_t bit)
{
    struct salvage *salvage;
    files_save(&d, d.image.n);
    struct store *s = place_open(&d.place);
    file_patch(&d.image, bit / 8, &(uint8_t){d.image.p[bit / 8] ^ 1u << bit % 8}, 1);
    for (unsigned i = 0; i < 8 && keys_try(&d, s, 75 * i, 1, 75, STORE_TO_TABLES) == OK; i++)
        continue;
    store_close(s);
    assert_int_equal(salvage_open(&salvage, d.place.dir), OK);
    const unsigned lost = salvage_check(&d, salvage).lost;
    salvage_close(salvage);
    return lost;
}

/* Half of the bits are in the heads of pages, and half in their entries, but for the values of the tables. */
static size_t structure_bit(const struct damaged_store *d, size_t pgno, struct random *r)
{
    const struct lmdb_pages file = {.page_bytes = PAGE};
    const uint8_t *page = d->image.p + pgno * PAGE;
    const struct lmdb_page_head head = lmdb_page_head(page);
    struct lmdb_entry e;
    if (pgno < LMDB_METAS)
        return random_below(r, 8 * sizeof(struct lmdb_meta_page));
    if (head.flags == LMDB_PAGE_OVERFLOW)
        return random_below(r, 8 * sizeof head);
    if (random_below(r, 2))
        return random_below(r, 8 * head.lower);
    assert_true(lmdb_entry_get(&file, page, random_below(r, lmdb_page_entries(&file, page)), &e));
    const uint32_t data_n = bytes_starts(e.key, bytes_str("key-")) && !e.pgno ? 0 : e.data.n;
    return 8 * ((size_t)(e.key.p - page) - sizeof e.node) +
           random_below(r, 8 * (sizeof e.node + e.key.n + data_n));
}

static void test_a_bit_in_the_structure_of_an_open_store_costs_one_record_at_most(void **state)
{
    struct damaged_store *d = *state;
    struct random r = random_of(108);
    const struct lmdb_meta *m = &meta_of(d, true)->meta;
    const size_t roots[] = {0, 1, m->dbs[0].root, m->dbs[1].root, root_offset(d, "queue") / PAGE};
    unsigned failed = 0;
    for (unsigned tried = 0; tried < series_size(100, 5000);) {
        const size_t pgno = tried % 2 ? roots[random_below(&r, array_len(roots))]
                                      : random_below(&r, (uint32_t)(d->image.n / PAGE));
        if (lmdb_page_head(d->image.p + pgno * PAGE).pgno != pgno)
            continue;
        const size_t bit = structure_bit(d, pgno, &r);
        int status;
        fflush(NULL);
        const pid_t child = fork(); /* a store whose writer has met damage cannot be freed */
        if (child == 0) {
            setenv("CMOCKA_TEST_ABORT", "1", 1);
            const unsigned lost = lost_after_late_bit(*d, 8 * pgno * PAGE + bit);
            _exit(lost < 2 ? 0 : lost < 255 ? (int)lost : 255);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        if (status)
            print_message("bit %zu of page %zu: status %#x\n", bit, pgno, (unsigned)status);
        failed += status != 0;
        tried++;
    }
    assert_int_equal(failed, 0);
}

static void test_a_huge_hole_behind_the_last_page_is_not_searched(void **state)
{
    struct damaged_store *d = *state;
    struct lmdb_snapshot metas[LMDB_METAS];
    struct lmdb_pages file;
    const int fd = open(d->image.path, O_RDWR);
    assert_int_equal(ftruncate(fd, (off_t)1 << 40), 0);
    lmdb_pages_init(&file, fd, metas);
    close(fd);
    assert_in_range(file.count, d->image.n / PAGE, 2 << 20);
}

#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_whole_store_has_no_damage, with_journal),
        TEST(test_a_bit_in_the_structure_of_an_open_store_costs_one_record_at_most, with_journal_file),
        TEST(test_a_huge_hole_behind_the_last_page_is_not_searched, with_journal),
        TEST(test_a_damaged_commit_costs_the_keys_that_it_changed_last, with_journal),
        TEST(test_a_wrong_bit_in_a_commit_costs_nothing, with_journal),
        TEST(test_a_wrong_bit_in_the_structure_of_the_journal_costs_nothing, with_journal),
        TEST(test_a_whole_store_has_no_damage, with_journal_file),
        TEST(test_a_wrong_bit_on_the_way_to_the_file_of_the_journal_costs_nothing, with_journal_file),
        TEST(test_wrong_bits_in_the_heads_of_all_tables_cost_nothing, with_journal_file),
        TEST(test_a_table_with_a_torn_head_does_not_pass_for_empty, with_journal),
        TEST(test_a_table_with_a_torn_head_does_not_pass_for_empty, with_journal_file),
        TEST(test_a_wrong_bit_in_the_layout_of_a_branch_leaves_no_gap, without_journal),
        TEST(test_the_file_of_the_journal_is_read_without_its_anchor, with_journal_file),
        TEST(test_a_lost_block_of_the_journal_costs_the_keys_that_it_changed_last, with_journal_file),
        TEST(test_random_damage, with_journal_file),
        TEST(test_a_missing_commit_is_reported, with_journal),
        TEST(test_the_records_below_a_lost_page_are_found, without_journal),
        TEST(test_a_wrong_free_list_hides_no_loss, without_journal),
        TEST(test_a_wrong_bit_in_the_older_meta_page_prevents_no_start, without_journal),
        TEST(test_a_damaged_newer_meta_page_is_not_taken_for_the_older, without_journal),
        TEST(test_a_checkpoint_counts_and_is_not_applied_to_the_new_store, without_journal),
        TEST(test_an_interrupted_salvage_is_repeated_in_the_same_folder, with_journal),
        TEST(test_random_damage, with_journal),
        TEST(test_random_damage, without_journal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
