/* SPDX-License-Identifier: Apache-2.0 */
/* Read errors under a store. This program's pread() fails on demand, and a page of the map raises SIGBUS
 * while an empty file is mapped over it. */
#include "tests/unit/storage/salvage_rig.h"

#include "storage/scrub.h"
#include "tests/unit/series.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/syscall.h>

enum { FOLIO = 16 * PAGE, ALWAYS = -1 };

static struct faults {
    ino_t inode; /* of the file with the bad block; 0: none */
    off_t at;
    int failures;             /* how often that block still fails */
    uint64_t cached;          /* a bit for each block near it that was read alone */
    unsigned reads;           /* so far */
    unsigned from, until;     /* the reads with these numbers fail, in all files */
    struct lmdb_store *store; /* whose map has the block covered */
} faults;

static void page_map(int fd)
{
    void *page = (void *)(uintptr_t)(faults.store->map + faults.at);
    CHECK(mmap(page, PAGE, PROT_READ, MAP_SHARED | MAP_FIXED, fd, faults.at) == page);
}

static void page_cover(struct store *s)
{
    const int empty = memfd_create("empty", 0);
    faults.store = lmdb_store_of(s);
    page_map(empty);
    close(empty);
}

/* A read through the page cache fails in the whole folio of the bad block, but for the blocks that were read
 * alone. */
static bool read_fails(int fd, size_t n, off_t at)
{
    struct stat st;
    if (++faults.reads >= faults.from && faults.reads < faults.until)
        return true;
    if (!faults.inode || fstat(fd, &st) != 0 || st.st_ino != faults.inode)
        return false;
    const uint64_t bit = 1ull << at / PAGE % 64;
    faults.cached |= fcntl(fd, F_GETFL) & O_DIRECT ? bit : 0;
    const off_t size = faults.cached & bit ? PAGE : FOLIO, start = faults.at / size * size;
    if (at >= start + size || at + (off_t)n <= start)
        return false;
    if (!faults.failures && faults.store)
        page_map(fd);
    return faults.failures && faults.failures--;
}

ssize_t pread(int fd, void *buf, size_t n, off_t at)
{
    if (!read_fails(fd, n, at))
        return syscall(SYS_pread64, fd, buf, n, at);
    errno = EIO;
    return -1;
}

static void block_spoil(const struct image *f, size_t at, int failures)
{
    struct stat st;
    const int fd = open(f->path, O_RDONLY | O_DIRECT);
    if (fd < 0 || sysconf(_SC_PAGESIZE) != PAGE)
        skip();
    assert_int_equal(fstat(fd, &st), 0);
    close(fd);
    faults = (struct faults){.inode = st.st_ino, .at = (off_t)at, .failures = failures};
}

static void files_restore(const struct damaged_store *d)
{
    faults = (struct faults){0};
    files_save(d, d->image.n);
}

static void note_count(void *count, enum store_table table, struct bytes key)
{
    (void)table, (void)key;
    ++*(unsigned *)count;
}

struct cost {
    unsigned lost, reported, is_damaged, is_exact; /* in a salvage */
    unsigned opening, has_damaged_pages;
    unsigned current, corrupt, unreadable, notes; /* for a reader */
};

static void records_read(const struct damaged_store *d, struct store *s, struct cost *c)
{
    struct store_reader *r;
    assert_int_equal(store_look_begin(&r, s), OK);
    for (unsigned n = 0; n < KEYS * array_len(tables); n++) {
        char key[32];
        struct bytes value = {0};
        const enum err e = store_get(r, tables[n / KEYS], key_of(key, n % KEYS), &value);
        c->current += (e == OK || e == ERR_NOTFOUND) && is_current(d, n % KEYS, e == OK, value);
        c->corrupt += e == ERR_CORRUPT;
        c->unreadable += e == ERR_IO;
    }
    store_look_end(r);
    store_damage_take(s, note_count, &c->notes);
}

static struct cost start_cost(struct damaged_store *d)
{
    struct salvage *salvage;
    struct store *s;
    assert_int_equal(salvage_open(&salvage, d->place.dir), OK);
    const struct outcome o = salvage_check(d, salvage);
    salvage_close(salvage);
    struct cost c = {.lost = o.lost,
                     .reported = o.reported,
                     .is_damaged = o.losses.is_damaged,
                     .is_exact = exact_check(d)};
    c.opening = store_open_lmdb(&s, &d->place.conf);
    if (c.opening == OK) {
        c.has_damaged_pages = store_has_damaged_pages(s);
        store_close(s);
    }
    return c;
}

static void blocks_compare(struct damaged_store *d, const struct image *f, size_t blocks, size_t step)
{
    static const uint8_t zeros[PAGE];
    unsigned damaging = 0;
    for (size_t i = 0; i < blocks; i += i < LMDB_METAS ? 1 : step) {
        files_restore(d);
        file_patch(f, i * PAGE, zeros, PAGE);
        const struct cost zeroed = start_cost(d);
        files_restore(d);
        block_spoil(f, i * PAGE, ALWAYS);
        const struct cost unreadable = start_cost(d);
        assert_memory_equal(&zeroed, &unreadable, sizeof zeroed);
        damaging += zeroed.is_damaged;
    }
    files_restore(d);
    assert_true(damaging > LMDB_METAS);
}

static void test_a_bad_page_costs_what_a_zeroed_one_does(void **state)
{
    struct damaged_store *d = *state;
    blocks_compare(d, &d->image, d->image.n / PAGE, series_size(7, 1));
}

static void test_a_bad_block_of_the_journal_costs_what_a_zeroed_one_does(void **state)
{
    struct damaged_store *d = *state;
    blocks_compare(d, &d->journal, 3 * (size_t)JOURNAL_COMMITS, series_size(5, 1));
}

static void test_a_page_that_goes_bad_under_a_reader_costs_what_a_zeroed_one_does(void **state)
{
    static const uint8_t zeros[PAGE];
    struct damaged_store *d = *state;
    unsigned corrupt = 0;
    for (size_t i = LMDB_METAS; i < d->image.n / PAGE; i += series_size(5, 1)) {
        struct cost zeroed = {0}, unreadable = {0};
        struct store *s = place_open(&d->place);
        file_patch(&d->image, i * PAGE, zeros, PAGE);
        records_read(d, s, &zeroed);
        store_close(s);
        files_restore(d);
        block_spoil(&d->image, i * PAGE, 0);
        page_cover(s = place_open(&d->place));
        faults.failures = ALWAYS;
        records_read(d, s, &unreadable);
        store_close(s);
        files_restore(d);
        assert_int_equal(unreadable.current, zeroed.current);
        assert_int_equal(unreadable.current + unreadable.corrupt, 2 * KEYS);
        assert_int_equal(unreadable.notes > 0, unreadable.corrupt > 0);
        corrupt += unreadable.corrupt;
    }
    assert_true(corrupt);
}

/* Opens the store, and covers the page with that byte of a retained value. */
static struct store *open_with_value_covered(struct damaged_store *d, struct bytes key, size_t at,
                                             int failures)
{
    struct store_reader *r;
    struct bytes value;
    block_spoil(&d->image, 0, 0);
    struct store *s = place_open(&d->place);
    assert_int_equal(store_look_begin(&r, s), OK);
    assert_int_equal(store_get(r, STORE_RETAINED, key, &value), OK);
    block_spoil(&d->image, (size_t)(value.p + at - lmdb_store_of(s)->map) / PAGE * PAGE, failures);
    store_look_end(r);
    page_cover(s);
    return s;
}

static void test_a_large_value_with_a_bad_block_can_be_dropped(void **state)
{
    char buf[32];
    const struct bytes key = key_of(buf, 25);
    struct store_batch b = {0};
    struct cost c = {0};
    struct store *s = open_with_value_covered(*state, key, PAGE, ALWAYS);
    records_read(*state, s, &c);
    assert_int_equal(c.corrupt, 1);
    assert_false(store_has_damaged_pages(s));
    store_batch_unless_whole(&b, STORE_RETAINED, key);
    store_batch_del(&b, STORE_RETAINED, key);
    assert_int_equal(commit_one(s, &b), OK);
    assert_int_equal(value_n(s, STORE_RETAINED, key), -ERR_NOTFOUND);
    store_batch_fini(&b);
    store_close(s);
    files_restore(*state);
}

static void test_a_passing_error_costs_nothing(void **state)
{
    struct damaged_store *d = *state;
    char buf[32];
    struct cost c = {0};
    block_spoil(&d->journal, PAGE, 3);
    assert_int_equal(store_check(d), 2 * KEYS);
    assert_int_equal(faults.failures, 0);
    struct store *s = open_with_value_covered(d, key_of(buf, 2), 0, 2);
    records_read(d, s, &c);
    assert_int_equal(c.current, 2 * KEYS);
    assert_int_equal(faults.failures, 0);
    assert_int_equal(c.notes + disk_errors_get().bad_blocks, 0);
    store_close(s);
    files_restore(d);
}

static void test_an_outage_under_an_open_store_is_no_damage(void **state)
{
    char buf[32];
    struct store_reader *r;
    struct cost during = {0}, after = {0};
    struct scrub_step step = {
        .bytes_max = UINT64_MAX, .on_damage = note_count, .ctx = &during.notes, .is_of_file = true};
    struct store *s = open_with_value_covered(*state, key_of(buf, 2), 0, 0);
    faults.until = UINT32_MAX;
    assert_int_equal(put_one(s, STORE_RETAINED, key_of(buf, 2), bytes_str("x")), ERR_IO);
    assert_int_equal(store_look_begin(&r, s), OK);
    assert_int_equal(scrub_step(&(struct scrub){0}, r, &step), ERR_IO);
    store_look_end(r);
    records_read(*state, s, &during);
    assert_true(during.unreadable && !during.corrupt && !during.notes && !store_has_damaged_pages(s));
    faults.until = 0;
    records_read(*state, s, &after);
    assert_int_equal(after.current, 2 * KEYS);
    assert_int_equal(put_one(s, STORE_RETAINED, key_of(buf, 2), bytes_str("x")), OK);
    store_close(s);
    files_restore(*state);
}

/* The outage begins at any read, and may end before the start or the salvage does. */
static void test_an_outage_during_a_start_or_a_salvage_is_no_damage(void **state)
{
    struct damaged_store *d = *state;
    const uint32_t bad_blocks = disk_errors_get().bad_blocks;
    for (unsigned from = 1; from < 60; from += series_size(7, 1)) {
        const struct faults outage = {.from = from, .until = from % 2 ? from + 30 : UINT32_MAX};
        struct salvage *salvage;
        struct store *s;
        faults = outage;
        assert_int_equal(salvage_open(&salvage, d->place.dir), ERR_IO);
        salvage_close(salvage);
        faults = outage;
        assert_int_equal(store_open_lmdb(&s, &d->place.conf), ERR_IO);
    }
    faults = (struct faults){0};
    assert_int_equal(store_check(d), 2 * KEYS);
    assert_int_equal(disk_errors_get().bad_blocks, bad_blocks);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_passing_error_costs_nothing, with_journal_file, teardown),
        cmocka_unit_test_setup_teardown(test_a_bad_page_costs_what_a_zeroed_one_does, without_journal,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_bad_block_of_the_journal_costs_what_a_zeroed_one_does,
                                        with_journal_file, teardown),
        cmocka_unit_test_setup_teardown(test_a_page_that_goes_bad_under_a_reader_costs_what_a_zeroed_one_does,
                                        without_journal, teardown),
        cmocka_unit_test_setup_teardown(test_a_large_value_with_a_bad_block_can_be_dropped, without_journal,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_outage_under_an_open_store_is_no_damage, without_journal,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_an_outage_during_a_start_or_a_salvage_is_no_damage,
                                        with_journal_file, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
