/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the records of a damaged file. They come from three places, the most trusted one first:
 *
 * 1. The trees of the last commit. What cannot be read leaves a gap between two intact records.
 * 2. Orphans: pages that are not free, and that no tree has led to. They lie below a damaged page.
 * 3. The trees of the commit before, which LMDB has not overwritten yet.
 *
 * The last two only fill gaps. Free pages are never searched: they have deleted records, and payloads that a
 * client may have made to look like pages. Each page is read a bounded number of times. */
#include "storage/salvage/salvage_i.h"

#include "proto/base/check.h"
#include "storage/checksum.h"
#include "storage/journal_ecc.h"
#include "storage/lmdb_pages.h"
#include "storage/lmdb_store.h"

enum walk_kind { WALK_FREE_LIST, WALK_MAIN, WALK_TABLE };

struct table_heads {
    struct lmdb_db_head dbs[STORE_TABLES];
    unsigned known; /* bit t: dbs[t] was read, or the store is of a release without that table */
};

struct tree_walk {
    enum walk_kind kind;
    enum store_table table;
    bool is_older;     /* the tree is of the commit before the last */
    bool is_in_gap;    /* something was unreadable since the last record */
    bool has_gap;      /* ever */
    bool is_unordered; /* the place of a loss cannot be told */
    bool is_doubtful;  /* it may have records of a free page, so a right count proves nothing */
    uint64_t found, leaves;
    struct bytes last;
    struct bytes gap_key; /* the last key of the open gap; empty: not all of its keys are known */
    uint32_t damaged_n;
};

struct page_search {
    struct salvage *salvage;
    struct lmdb_pages file;
    uint8_t *seen, *used, *free; /* a bit for each page: by this walk; by the last commit; in its free list */
    size_t bits_bytes;
    size_t pgno_mask;  /* no page of the store has a number with a higher bit, so such a bit is wrong */
    size_t free_txnid; /* the last key of the free list */
    size_t last_pgno;
    bool has_free_list;
    bool is_free_list_doubtful; /* it names a page twice, or one that is used or does not exist */
    struct table_heads *heads;
    struct tree_walk tables[STORE_TABLES];
    struct buffer room;
};

static bool bit_has(const uint8_t *bits, size_t i)
{
    return bits[i / 8] >> i % 8 & 1;
}

static void bits_set(const struct page_search *p, uint8_t *bits, size_t first, size_t n)
{
    for (size_t i = first; i < p->file.count && i - first < n; i++)
        bits[i / 8] |= (uint8_t)(1u << i % 8);
}

/* ---- gaps ---- */

static void gap_open(struct tree_walk *w)
{
    w->is_in_gap = w->has_gap = true;
    w->gap_key = bytes_of(NULL, 0);
}

static void gap_open_at(const struct page_search *p, struct tree_walk *w, struct bytes key)
{
    const bool fits =
        w->is_in_gap ? w->gap_key.n && bytes_cmp(w->gap_key, key) < 0 : bytes_cmp(w->last, key) < 0;
    const struct memtable_node *suspect = memtable_seek(p->salvage->suspects, w->table, key);
    gap_open(w);
    if (fits && suspect && bytes_eq(memtable_key(suspect), key))
        w->gap_key = memtable_key(suspect);
}

static void gap_close(struct page_search *p, struct tree_walk *w, struct bytes before)
{
    struct salvage_table *t = &p->salvage->losses.tables[w->table];
    if (!w->is_in_gap)
        return;
    t->gaps = mem_room(t->gaps, t->gaps_n, &t->gaps_cap, sizeof *t->gaps);
    const bool has_known_keys = w->gap_key.n && (!before.n || bytes_cmp(w->gap_key, before) < 0);
    t->gaps[t->gaps_n++] = (struct salvage_gap){w->last, before, has_known_keys};
    w->is_in_gap = false;
}

/* ---- records ---- */

struct page_record {
    struct bytes key, value; /* the value ends with its checksum */
    uint64_t offset;         /* of the value in the file */
};

static struct salvage_place record_place(const struct page_record *r)
{
    const uint32_t n = r->value.n - CHECKSUM_BYTES;
    CHECK(r->value.p);
    return (struct salvage_place){r->offset, n, be32_get(r->value.p + n)};
}

static bool gap_fill(struct page_search *p, enum store_table t, const struct page_record *r)
{
    const struct salvage_gap *gap = salvage_gap_find(p->salvage, t, r->key);
    if (!gap || bytes_cmp(gap->after, r->key) >= 0 || salvage_has(p->salvage, t, r->key) ||
        !salvage_record_is_intact(t, r->key, r->value))
        return false;
    salvage_place_put(p->salvage, t, r->key, record_place(r));
    return true;
}

static void damaged_note(struct page_search *p, struct tree_walk *w, const struct page_record *r)
{
    uint8_t key[8 + 4] = {0};
    if (w->table != STORE_JOURNAL) {
        if (r->key.n && r->key.n <= STORE_KEY_MAX)
            salvage_suspect_add(p->salvage, w->table, r->key);
    } else if (r->value.n >= CHECKSUM_BYTES) {
        const uint8_t *end = be32_put(w->last.n == 8 ? bytes_put(key, w->last) : key, w->damaged_n++);
        salvage_place_put(p->salvage, STORE_JOURNAL, bytes_of(key, (size_t)(end - key)), record_place(r));
    }
}

/* On success, r has the right key, and the value without its checksum. */
static bool page_record_correct(struct salvage *s, enum store_table t, struct page_record *r)
{
    if (salvage_record_correct(&s->value, t, &r->key, &r->value))
        r->value.n -= CHECKSUM_BYTES;
    else if (t == STORE_JOURNAL && r->key.n == 8 && journal_ecc_correct(&s->value, r->key, r->value))
        r->value = buffer_bytes(&s->value);
    else
        return false;
    return true;
}

static bool table_record_take(struct page_search *p, struct tree_walk *w, struct page_record *r)
{
    struct salvage *s = p->salvage;
    if (w->is_older) {
        s->losses.tables[w->table].older += gap_fill(p, w->table, r);
        return true;
    }
    const bool is_intact = salvage_record_is_intact(w->table, r->key, r->value);
    if (!is_intact && !page_record_correct(s, w->table, r)) {
        damaged_note(p, w, r);
        return false;
    }
    if (salvage_has(s, w->table, r->key))
        return false;
    if (is_intact)
        salvage_place_put(s, w->table, r->key, record_place(r));
    else
        salvage_value_put(s, w->table, r->key, r->value);
    s->losses.is_damaged |= !is_intact;
    w->is_unordered |= bytes_cmp(r->key, w->last) < 0;
    const struct bytes key = memtable_key(memtable_seek(s->records, w->table, r->key));
    gap_close(p, w, key);
    w->last = key;
    return true;
}

static bool head_take(struct page_search *p, const struct page_record *r)
{
    const enum store_table t = salvage_table_of_head(r->key, r->value);
    if (t == STORE_TABLES || p->heads->known >> t & 1)
        return false;
    salvage_head_read(&p->heads->dbs[t], r->value.p);
    p->heads->known |= 1u << t;
    return true;
}

static bool free_record_take(struct page_search *p, const struct page_record *r)
{
    struct bytes pgnos;
    if (!lmdb_free_record_read(r->key, r->value, &p->free_txnid, &pgnos))
        return false;
    for (uint32_t at = 0; at < pgnos.n; at += sizeof(size_t)) {
        const size_t pgno = lmdb_size_at(pgnos.p + at);
        p->is_free_list_doubtful |=
            pgno < LMDB_METAS || pgno > p->last_pgno || (pgno < p->file.count && bit_has(p->free, pgno));
        bits_set(p, p->free, pgno, 1);
    }
    return true;
}

/* The pages of a large value count as used also if their head is damaged, so that none passes for an orphan.
 * A value that cannot be read is empty. */
static struct page_record record_read(struct page_search *p, const uint8_t *page, size_t pgno,
                                      const struct lmdb_entry *e)
{
    const size_t page_bytes = p->file.page_bytes, head_bytes = sizeof(struct lmdb_page_head);
    struct page_record r = {e->key, e->data, pgno * page_bytes + (size_t)(e->data.p - page)};
    if (!(e->node.flags & LMDB_NODE_OVERFLOW))
        return r;
    if (e->pgno >= p->file.count || bit_has(p->seen, e->pgno))
        return (struct page_record){.key = e->key};
    bits_set(p, p->seen, e->pgno, 1);
    bits_set(p, p->used, e->pgno, (head_bytes + e->node.data_bytes + page_bytes - 1) / page_bytes);
    r.offset = e->pgno * page_bytes + head_bytes;
    return lmdb_entry_value(&p->file, e, &p->room, &r.value) ? r : (struct page_record){.key = e->key};
}

/* ---- trees ---- */

static bool leaf_entry_take(struct page_search *p, struct tree_walk *w, struct page_record *r)
{
    return w->kind == WALK_TABLE  ? table_record_take(p, w, r)
           : w->kind == WALK_MAIN ? head_take(p, r)
                                  : free_record_take(p, r);
}

static void page_walk(struct page_search *p, struct tree_walk *w, size_t pgno, unsigned depth);

static void entries_walk(struct page_search *p, struct tree_walk *w, const uint8_t *page, size_t pgno,
                         unsigned depth)
{
    const struct lmdb_page_head head = lmdb_page_head(page);
    size_t filled = head.upper;
    for (unsigned i = 0, n = lmdb_page_entries(&p->file, page); i < n; i++) {
        struct lmdb_entry e;
        if (!lmdb_entry_get(&p->file, page, i, &e)) {
            gap_open(w);
            continue;
        }
        filled += lmdb_entry_bytes(&e);
        if (head.flags == LMDB_PAGE_BRANCH) {
            page_walk(p, w, e.pgno, depth + 1);
            continue;
        }
        struct page_record r = record_read(p, page, pgno, &e);
        if (leaf_entry_take(p, w, &r)) {
            w->found++;
            bits_set(p, p->used, pgno, 1);
        } else {
            gap_open_at(p, w, r.key);
        }
    }
    w->leaves += head.flags != LMDB_PAGE_BRANCH;
    for (enum store_table t = 0; w->kind == WALK_MAIN && t < STORE_TABLES; t++)
        if (!(p->heads->known >> t & 1) && salvage_head_search(&p->file, page, t, &p->heads->dbs[t]))
            p->heads->known |= 1u << t;
    if (filled != p->file.page_bytes) /* the page may have more entries than it says */
        gap_open(w);
}

static void page_walk(struct page_search *p, struct tree_walk *w, size_t pgno, unsigned depth)
{
    uint8_t *page = mem_alloc(p->file.page_bytes);
    if (__builtin_popcountll(pgno & ~p->pgno_mask) <= 2)
        pgno &= p->pgno_mask;
    if (depth == LMDB_DEPTH_MAX || !lmdb_page_read(&p->file, pgno, page)) {
        gap_open(w);
    } else if (bit_has(p->seen, pgno)) {
        gap_open(w);
        w->is_unordered = true;
    } else if (!w->is_older && bit_has(p->free, pgno)) {
        gap_open(w);
        w->is_doubtful = true;
        p->is_free_list_doubtful |= w->kind == WALK_TABLE;
    } else {
        bits_set(p, p->seen, pgno, 1);
        if (!w->is_older && lmdb_page_head(page).flags != LMDB_PAGE_LEAF)
            p->salvage->losses.is_damaged |= salvage_branch_correct(&p->file, page);
        if (!w->is_older && w->kind != WALK_FREE_LIST && lmdb_page_head(page).flags == LMDB_PAGE_LEAF)
            p->salvage->losses.is_damaged |=
                salvage_leaf_correct(&p->file, w->kind == WALK_MAIN ? STORE_TABLES : w->table, page);
        entries_walk(p, w, page, pgno, depth);
    }
    free(page);
}

/* Returns true if the tree is whole. If no page of it is free, one of its two counts is proof enough. */
static bool tree_walk(struct page_search *p, struct tree_walk *w, const struct lmdb_db_head *db)
{
    memset(p->seen, 0, p->bits_bytes);
    if (db->root != SIZE_MAX)
        page_walk(p, w, db->root, 0);
    return !w->has_gap && !w->is_unordered &&
           (w->found == db->entries || (p->has_free_list && w->leaves && w->leaves == db->leaf_pages));
}

static void heads_read(struct page_search *p, struct table_heads *heads, const struct lmdb_meta *m,
                       bool is_older)
{
    p->heads = heads;
    for (unsigned t = 0; t < STORE_TABLES; t++)
        heads->dbs[t] = (struct lmdb_db_head){.root = SIZE_MAX};
    if (tree_walk(p, &(struct tree_walk){.kind = WALK_MAIN, .is_older = is_older}, &m->dbs[1]) &&
        heads->known)
        heads->known = (1u << STORE_TABLES) - 1;
}

static void table_walk(struct page_search *p, enum store_table t)
{
    struct tree_walk *w = &p->tables[t];
    *w = (struct tree_walk){.kind = WALK_TABLE, .table = t};
    if (tree_walk(p, w, &p->heads->dbs[t]) && p->heads->known >> t & 1) {
        p->salvage->losses.is_damaged |= p->heads->dbs[t].entries != w->found;
        p->heads->dbs[t].entries = w->found;
        return;
    }
    p->salvage->losses.is_damaged = true;
    if (w->is_unordered || !w->has_gap) {
        /* A wrong pointer may have led to a free page, whose records are outdated. */
        p->salvage->losses.has_unknown_commits |= p->salvage->is_exact && !p->has_free_list && w->found;
        p->salvage->losses.tables[t].gaps_n = 0;
        w->last = bytes_of(NULL, 0);
        gap_open(w);
    }
    gap_close(p, w, bytes_of(NULL, 0));
}

/* ---- orphans ---- */

/* The checksum of a record tells its table. */
static void orphan_take(struct page_search *p, const uint8_t *page, size_t pgno)
{
    for (unsigned i = 0, n = lmdb_page_entries(&p->file, page); i < n; i++) {
        struct lmdb_entry e;
        if (!lmdb_entry_get(&p->file, page, i, &e))
            continue;
        const struct page_record r = record_read(p, page, pgno, &e);
        bool is_taken = e.node.flags == LMDB_NODE_TABLE && head_take(p, &r);
        for (enum store_table t = 0; t < STORE_TABLES && !is_taken; t++) {
            is_taken = gap_fill(p, t, &r);
            p->tables[t].found += is_taken;
            p->tables[t].is_doubtful |= is_taken && p->is_free_list_doubtful; /* the page may be free */
        }
    }
}

static void orphans_take(struct page_search *p)
{
    uint8_t *page = mem_alloc(p->file.page_bytes);
    for (size_t i = 0; i < p->bits_bytes; i++)
        p->is_free_list_doubtful |= (p->used[i] & p->free[i]) != 0;
    memset(p->seen, 0, p->bits_bytes);
    for (size_t pgno = LMDB_METAS; pgno <= p->last_pgno && pgno < p->file.count; pgno++) {
        if (bit_has(p->used, pgno) || bit_has(p->free, pgno) || !lmdb_page_read(&p->file, pgno, page))
            continue;
        const struct lmdb_page_head head = lmdb_page_head(page);
        if (head.flags == LMDB_PAGE_OVERFLOW)
            bits_set(p, p->used, pgno, head.pages);
        else if (head.flags == LMDB_PAGE_LEAF && head.pgno == pgno)
            orphan_take(p, page, pgno);
    }
    free(page);
}

/* A table that has all its records has no gaps. */
static void table_count_check(struct page_search *p, enum store_table t)
{
    struct salvage *s = p->salvage;
    const struct tree_walk *w = &p->tables[t];
    const uint64_t entries = p->heads->dbs[t].entries;
    const bool is_torn = !entries && p->heads->dbs[t].root != SIZE_MAX; /* an empty table has no root */
    const bool is_counted = p->heads->known >> t & 1 && !w->is_doubtful && !is_torn && w->found <= entries &&
                            entries / p->file.page_bytes <= p->heads->dbs[t].leaf_pages;
    if (t == STORE_JOURNAL)
        s->is_journal_counted = is_counted;
    if (!is_counted)
        return;
    s->losses.tables[t].unread = entries - w->found;
    if (entries > w->found)
        return;
    s->losses.tables[t].gaps_n = 0;
    for (struct salvage_walk k = {.salvage = s, .table = t, .is_of_suspects = true}; salvage_next(&k);)
        salvage_key_delete(s->suspects, t, k.key);
}

/* ---- commits ---- */

static void last_commit_read(struct page_search *p, const struct lmdb_meta *m)
{
    struct table_heads heads = {0};
    p->last_pgno = m->last_pgno;
    p->has_free_list =
        tree_walk(p, &(struct tree_walk){.kind = WALK_FREE_LIST}, &m->dbs[0]) && p->free_txnid == m->txnid;
    if (!p->has_free_list)
        memset(p->free, 0, p->bits_bytes);
    heads_read(p, &heads, m, false);
    for (enum store_table t = 0; t < STORE_TABLES; t++)
        table_walk(p, t);
    if (p->has_free_list && p->salvage->losses.is_damaged && !p->salvage->is_exact)
        orphans_take(p);
    for (enum store_table t = 0; t < STORE_TABLES; t++)
        table_count_check(p, t);
}

static void older_commit_read(struct page_search *p, const struct lmdb_meta *m)
{
    struct table_heads heads = {0};
    heads_read(p, &heads, m, true);
    for (enum store_table t = 0; t < STORE_TABLES; t++)
        if (p->salvage->losses.tables[t].gaps_n)
            tree_walk(p, &(struct tree_walk){.kind = WALK_TABLE, .table = t, .is_older = true},
                      &heads.dbs[t]);
}

/* Returns the slot of the newer meta page. *is_sure: the other one was not of a later commit. */
static unsigned newer_find(const struct lmdb_pages *f, struct lmdb_snapshot metas[LMDB_METAS], bool *is_sure)
{
    struct lmdb_meta *m[LMDB_METAS] = {&metas[0].page.meta, &metas[1].page.meta};
    *is_sure = true;
    for (unsigned slot = 0; slot < LMDB_METAS; slot++) {
        const size_t txnid = lmdb_meta_follows(f, m[slot], m[!slot]);
        if (txnid) {
            m[slot]->txnid = txnid;
            return slot;
        }
    }
    const unsigned later = m[1]->txnid > m[0]->txnid;
    const bool are_adjacent = m[later]->txnid - m[!later]->txnid == 1;
    if (are_adjacent && (metas[0].is_sound || metas[1].is_sound))
        return later;
    *is_sure = m[0]->dbs[1].root == m[1]->dbs[1].root && m[0]->dbs[0].root == m[1]->dbs[0].root;
    return metas[0].is_sound == metas[1].is_sound ? later : metas[1].is_sound;
}

void salvage_pages_read(struct salvage *s, const struct lmdb_meta *checkpoint)
{
    struct page_search p = {.salvage = s};
    struct lmdb_snapshot metas[LMDB_METAS];
    bool is_sure;
    lmdb_pages_init(&p.file, s->fd, metas);
    p.pgno_mask = SIZE_MAX >> __builtin_clzll(p.file.count | metas[0].page.meta.last_pgno |
                                              metas[1].page.meta.last_pgno | 1);
    p.bits_bytes = p.file.count / 8 + 1;
    p.seen = mem_zalloc(3 * p.bits_bytes);
    p.used = p.seen + p.bits_bytes;
    p.free = p.used + p.bits_bytes;
    const unsigned newer = newer_find(&p.file, metas, &is_sure);
    s->losses.has_unknown_commits = !checkpoint && !is_sure;
    last_commit_read(&p, checkpoint ? checkpoint : &metas[newer].page.meta);
    if (!s->is_exact)
        older_commit_read(&p, &metas[checkpoint ? newer : !newer].page.meta);
    buffer_fini(&p.room);
    free(p.seen);
}
