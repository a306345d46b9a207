/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TEST_STORAGE_SALVAGE_RIG_H
#define COVEY_TEST_STORAGE_SALVAGE_RIG_H

/* A store whose committed records are known, and the comparison of a salvage with them. */

#include "tests/unit/storage/image.h"

#include "storage/lmdb_pages.h"
#include "storage/salvage/salvage.h"

enum { KEYS = 300, PAGE = 4096, JOURNAL_COMMITS = 12, JOURNAL_KEYS = 10, VERSIONS_MAX = 64 };

static const enum store_table tables[] = {STORE_RETAINED, STORE_QUEUE};

struct damaged_store {
    struct place place;
    struct image image, journal;
    unsigned versions[KEYS]; /* the same in both tables; odd: the key is deleted */
    unsigned version;        /* of the last commit */
};

static inline struct bytes version_value(uint8_t buf[9000], unsigned i, unsigned version)
{
    struct random r = {i * VERSIONS_MAX + version};
    const uint32_t n = i % 25 ? 20 + i % 200 : 9000;
    random_fill(&r, buf, n);
    return bytes_of(buf, n);
}

/* Changes `count` keys, and deletes a few of them. */
static inline enum err keys_try(struct damaged_store *d, struct store *s, unsigned first, unsigned step,
                                unsigned count, enum store_way way)
{
    const struct damaged_store before = *d;
    struct store_batch b = {0};
    char key[32];
    uint8_t value[9000];
    d->version += 2;
    for (unsigned n = 0; n < count; n++) {
        const unsigned i = (first + n * step) % KEYS;
        d->versions[i] = d->version + (n % 9 == 8);
        for (size_t t = 0; t < array_len(tables); t++)
            if (d->versions[i] % 2)
                store_batch_del(&b, tables[t], key_of(key, i));
            else
                store_batch_put(&b, tables[t], key_of(key, i), version_value(value, i, d->version));
    }
    const enum err e = store_commit_by(s, &(const struct store_batch *){&b}, 1, way);
    store_batch_fini(&b);
    if (e != OK)
        *d = before;
    return e;
}

static inline void keys_commit(struct damaged_store *d, struct store *s, unsigned first, unsigned step,
                               unsigned count, enum store_way way)
{
    assert_int_equal(keys_try(d, s, first, step, count, way), OK);
}

static inline void journal_load(struct damaged_store *d)
{
    place_path(&d->place, "store-journal", d->journal.path);
    const int fd = open(d->journal.path, O_RDONLY);
    d->journal.n = (size_t)lseek(fd, 0, SEEK_END);
    d->journal.p = mem_alloc(d->journal.n);
    assert_int_equal(pread(fd, d->journal.p, d->journal.n, 0), d->journal.n);
    close(fd);
}

static inline void files_save(const struct damaged_store *d, size_t length)
{
    image_save(&d->image, length);
    if (d->journal.p)
        image_save(&d->journal, d->journal.n);
}

/* The image is the file as a crash leaves it. Its free pages have older versions of the records. */
static inline void store_make(struct damaged_store *d, unsigned journal_commits, uint32_t format)
{
    place_init_in_memory(&d->place);
    d->place.conf.sync = STORE_SYNC_ALWAYS;
    struct store *s = place_open(&d->place);
    keys_commit(d, s, 0, 1, KEYS, STORE_TO_TABLES);
    for (unsigned i = 0; i < 6; i++)
        keys_commit(d, s, 50 * i, 1, 40, STORE_TO_TABLES);
    store_journal_set(s, 16 << 20, format);
    for (unsigned i = 0; i < journal_commits; i++)
        keys_commit(d, s, 1 + 5 * i, 5, JOURNAL_KEYS, STORE_UNDER_LOAD);
    assert_int_equal(store_count(s, STORE_JOURNAL), format == 2 ? journal_commits : 1);
    image_load(&d->image, &d->place);
    if (format == 3)
        journal_load(d);
    store_close(s);
    files_save(d, d->image.n);
}

static inline int with_journal(void **state)
{
    store_make(*state = mem_zalloc(sizeof(struct damaged_store)), JOURNAL_COMMITS, 2);
    return 0;
}

static inline int with_journal_file(void **state)
{
    store_make(*state = mem_zalloc(sizeof(struct damaged_store)), JOURNAL_COMMITS, 3);
    return 0;
}

static inline int without_journal(void **state)
{
    store_make(*state = mem_zalloc(sizeof(struct damaged_store)), 0, 2);
    return 0;
}

static inline int teardown(void **state)
{
    struct damaged_store *d = *state;
    place_fini(&d->place);
    free(d->image.p);
    free(d->journal.p);
    free(d);
    return 0;
}

/* ---- checks ---- */

static inline bool is_version(struct bytes value, unsigned i, unsigned version)
{
    uint8_t buf[9000];
    return bytes_eq(value, version_value(buf, i, version));
}

static inline bool is_current(const struct damaged_store *d, unsigned i, bool is_there, struct bytes value)
{
    return d->versions[i] % 2 ? !is_there : is_there && is_version(value, i, d->versions[i]);
}

struct outcome {
    unsigned lost, reported; /* keys */
    struct salvage_losses losses;
};

static inline struct outcome salvage_check(const struct damaged_store *d, struct salvage *s)
{
    unsigned unnamed = 0;
    struct outcome o = {.losses = *salvage_losses(s)};
    for (unsigned n = 0; n < KEYS * array_len(tables); n++) {
        const enum store_table t = tables[n / KEYS];
        const unsigned i = n % KEYS;
        char buf[32];
        struct bytes value = {0};
        const bool is_there = salvage_get(s, t, key_of(buf, i), &value);
        o.reported += salvage_may_lack(s, t, key_of(buf, i));
        if (is_current(d, i, is_there, value))
            continue;
        o.lost++;
        unsigned version = 2;
        while (is_there && !is_version(value, i, version))
            assert_true((version += 2) < d->versions[i]);
        assert_true(o.losses.is_damaged);
        unnamed += !salvage_may_lack(s, t, key_of(buf, i));
    }
    assert_true(!o.lost || !salvage_is_whole(s));
    assert_true(unnamed <= o.losses.commits); /* the wrong bit of a commit may be in a key */
    return o;
}

static inline struct outcome image_check(const struct damaged_store *d, size_t length)
{
    struct salvage *s;
    files_save(d, length);
    assert_int_equal(salvage_open(&s, d->place.dir), OK);
    const struct outcome o = salvage_check(d, s);
    salvage_close(s);
    return o;
}

/* An exact salvage gives no outdated record, and has a gap for each missing one. Returns false if it fails.
 */
static inline bool exact_check(const struct damaged_store *d)
{
    struct salvage *s;
    const enum err e = salvage_open_exact(&s, d->place.dir);
    for (unsigned n = 0; e == OK && n < KEYS * array_len(tables); n++) {
        char buf[32];
        struct bytes value = {0};
        const bool is_there = salvage_get(s, tables[n / KEYS], key_of(buf, n % KEYS), &value);
        assert_true(is_current(d, n % KEYS, is_there, value) ||
                    (!is_there && salvage_has_gap(s, tables[n / KEYS], key_of(buf, n % KEYS))));
    }
    salvage_close(s);
    return e == OK;
}

/* The number of keys that the store has as they were committed. */
static inline unsigned store_check(struct damaged_store *d)
{
    unsigned current = 0;
    struct store_reader *r;
    struct store *s = place_open(&d->place);
    assert_int_equal(store_look_begin(&r, s), OK);
    for (unsigned n = 0; n < KEYS * array_len(tables); n++) {
        char key[32];
        struct bytes value;
        const enum err e = store_get(r, tables[n / KEYS], key_of(key, n % KEYS), &value);
        assert_true(e == OK || e == ERR_NOTFOUND);
        current += is_current(d, n % KEYS, e == OK, value);
    }
    store_look_end(r);
    store_close(s);
    return current;
}

static inline struct lmdb_meta_page *meta_of(const struct damaged_store *d, bool is_newer)
{
    struct lmdb_meta_page *a = (void *)d->image.p, *b = (void *)(d->image.p + PAGE);
    return (a->meta.txnid > b->meta.txnid) == is_newer ? a : b;
}

#endif
