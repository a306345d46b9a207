/* SPDX-License-Identifier: Apache-2.0 */
/* LMDB's pages have no checksums, and a wrong bit in a branch or in the free list may give a key or a page
 * number that looks right. A commit that followed it would cost many records. So an open store keeps
 * checksums of those pages in memory, and of the main tree and the meta page. A page gets its checksum at the
 * start, or after the commit that has written it, and loses it when a commit frees it. */
#include "storage/lmdb_verify_i.h"

#include "storage/checksum.h"
#include "storage/lmdb_pages.h"

#include <errno.h>
#include <sys/mman.h>

/* The pages that one call may read. What a start leaves of a huge store, the commits take in. */
enum { SUMS_START_PAGES = 4096, SUMS_COMMIT_PAGES = 64 };

struct sums_walk {
    struct lmdb_store *store;
    size_t pages_left;
};

static size_t sums_bytes(const struct lmdb_store *s)
{
    return s->map_bytes / s->page_bytes * sizeof *s->page_sums;
}

/* Never 0, which stands for none. */
static uint32_t page_sum(const struct lmdb_store *s, size_t pgno)
{
    const size_t n = pgno < LMDB_METAS ? sizeof(struct lmdb_meta_page) : s->page_bytes;
    return (uint32_t)checksum_add(1, bytes_of(s->map + pgno * s->page_bytes, n)) | 1;
}

bool lmdb_sum_matches(const struct lmdb_store *s, size_t pgno)
{
    const uint32_t sum = s->page_sums[pgno];
    return !sum || sum == page_sum(s, pgno);
}

/* Returns the page and its number of entries; NULL if it is not sound. */
static const uint8_t *sound_page(const struct lmdb_store *s, const struct subtree *t, unsigned *n)
{
    if (!t->depth || t->depth > LMDB_DEPTH_MAX || !lmdb_pages_exist(s, t->pgno, 1) ||
        lmdb_damage_has(s, t->pgno))
        return NULL;
    const uint8_t *page = s->map + t->pgno * s->page_bytes;
    *n = lmdb_page_verify(&(struct verifier){.page_bytes = s->page_bytes}, t, page);
    return *n ? page : NULL;
}

static struct subtree subtree_of(enum tree_kind kind, size_t pgno, unsigned depth)
{
    return (struct subtree){.kind = kind, .pgno = pgno, .depth = depth, .ignores_order = true};
}

/* The number of pages of a large value, from *first on; 0 for a small one, or one outside of the file. */
static size_t overflow_pages(const struct lmdb_store *s, const struct entry *e, size_t *first)
{
    const size_t n = (sizeof(struct lmdb_page_head) + e->node.data_bytes + s->page_bytes - 1) / s->page_bytes;
    *first = e->node.flags == LMDB_NODE_OVERFLOW ? lmdb_size_at(e->data) : 0;
    return *first && lmdb_pages_exist(s, *first, n) ? n : 0;
}

/* ---- new pages ---- */

/* A page gets its checksum after those below it, so a walk that has run out of pages is resumed. */
static void subtree_sum(struct sums_walk *w, struct subtree t)
{
    struct lmdb_store *s = w->store;
    unsigned n = 0;
    if ((t.kind == TREE_TABLE && t.depth < 2) || !lmdb_pages_exist(s, t.pgno, 1) || s->page_sums[t.pgno] ||
        !w->pages_left || lmdb_damage_has(s, t.pgno))
        return;
    w->pages_left--;
    const uint8_t *page = t.kind == TREE_TABLE && t.depth == 2 ? NULL : sound_page(s, &t, &n);
    for (unsigned i = 0; page && i < n; i++) {
        const struct entry e = entry_at(page, i);
        if (t.depth > 1) {
            subtree_sum(w, subtree_of(t.kind, entry_child(&e), t.depth - 1));
        } else if (t.kind == TREE_MAIN) {
            struct lmdb_db_head db;
            memcpy(&db, e.data, sizeof db);
            subtree_sum(w, subtree_of(TREE_TABLE, db.root, db.depth));
        } else {
            for (size_t pgno, left = overflow_pages(s, &e, &pgno); left && !s->page_sums[pgno];
                 left--, pgno++)
                s->page_sums[pgno] = page_sum(s, pgno);
        }
    }
    if (w->pages_left)
        s->page_sums[t.pgno] = page_sum(s, t.pgno);
}

static int trees_sum(void *ctx)
{
    struct sums_walk *w = ctx;
    struct lmdb_store *s = w->store;
    const struct lmdb_meta m = lmdb_mapped_meta(s);
    s->page_sums[s->txnid % LMDB_METAS] = page_sum(s, s->txnid % LMDB_METAS);
    subtree_sum(w, subtree_of(TREE_FREE, m.dbs[0].root, m.dbs[0].depth));
    subtree_sum(w, subtree_of(TREE_MAIN, m.dbs[1].root, m.dbs[1].depth));
    return MDB_SUCCESS;
}

int lmdb_sums_begin(struct lmdb_store *s)
{
    void *sums =
        mmap(NULL, sums_bytes(s), PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (sums == MAP_FAILED)
        return ENOMEM;
    (void)madvise(sums, sums_bytes(s), MADV_NOHUGEPAGE);
    s->page_sums = sums;
    lmdb_try(s, trees_sum, &(struct sums_walk){s, SUMS_START_PAGES});
    (void)madvise((void *)(uintptr_t)s->map, s->map_bytes, MADV_DONTNEED); /* as lmdb_release() */
    return MDB_SUCCESS;
}

void lmdb_sums_end(struct lmdb_store *s)
{
    if (s->page_sums)
        munmap((void *)(uintptr_t)s->page_sums, sums_bytes(s));
    s->page_sums = NULL;
}

/* ---- the free list ---- */

/* The last record of the free list has the pages that the last commit has freed. */
static int freed_forget(void *ctx)
{
    struct sums_walk *w = ctx;
    struct lmdb_store *s = w->store;
    const struct lmdb_db_head db = lmdb_mapped_meta(s).dbs[0];
    struct entry e;
    struct bytes pgnos;
    size_t txnid, first;
    for (struct subtree t = subtree_of(TREE_FREE, db.root, db.depth);; t.pgno = entry_child(&e)) {
        unsigned n;
        const uint8_t *page = sound_page(s, &t, &n);
        if (!page)
            return MDB_CORRUPTED;
        e = entry_at(page, n - 1);
        if (--t.depth == 0)
            break;
    }
    if (overflow_pages(s, &e, &first))
        e.data = s->map + first * s->page_bytes + sizeof(struct lmdb_page_head);
    else if (e.node.flags)
        return MDB_CORRUPTED;
    if (!lmdb_free_record_read(e.key, bytes_of(e.data, e.node.data_bytes), &txnid, &pgnos) ||
        txnid != s->txnid)
        return MDB_CORRUPTED;
    for (uint32_t at = 0; at < pgnos.n; at += sizeof(size_t), w->pages_left++) {
        const size_t pgno = lmdb_size_at(pgnos.p + at);
        if (pgno < s->map_bytes / s->page_bytes && s->page_sums[pgno])
            s->page_sums[pgno] = 0;
    }
    return MDB_SUCCESS;
}

/* A checksum that outlived its page would make a sound page look damaged. So all go if in doubt. */
void lmdb_sums_update(struct lmdb_store *s)
{
    struct sums_walk w = {s, SUMS_COMMIT_PAGES};
    if (lmdb_try(s, freed_forget, &w) != MDB_SUCCESS)
        (void)madvise((void *)(uintptr_t)s->page_sums, sums_bytes(s), MADV_DONTNEED);
    lmdb_try(s, trees_sum, &w);
}

/* Here pages_left counts the free pages that the records have yet to name. */
static bool free_subtree_matches(struct sums_walk *w, struct subtree t)
{
    const struct lmdb_store *s = w->store;
    unsigned n;
    const uint8_t *page = sound_page(s, &t, &n);
    bool is_same = page ? lmdb_sum_matches(s, t.pgno) : !t.depth;
    for (unsigned i = 0; page && is_same && i < n && w->pages_left; i++) {
        const struct entry e = entry_at(page, i);
        if (t.depth > 1) {
            is_same = free_subtree_matches(w, subtree_of(TREE_FREE, entry_child(&e), t.depth - 1));
            continue;
        }
        for (size_t pgno, left = overflow_pages(s, &e, &pgno); left && is_same; left--, pgno++)
            is_same = lmdb_sum_matches(s, pgno);
        const size_t named = e.node.data_bytes / sizeof(size_t);
        w->pages_left -= named < w->pages_left ? named : w->pages_left;
    }
    return is_same;
}

bool lmdb_free_sums_match(struct lmdb_store *s, size_t pages)
{
    const struct lmdb_db_head db = lmdb_mapped_meta(s).dbs[0];
    return free_subtree_matches(&(struct sums_walk){s, pages}, subtree_of(TREE_FREE, db.root, db.depth));
}
