/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb_verify_i.h"

#include "storage/lmdb_format.h"
#include "storage/lmdb_pages.h"

/* Verifies the pages on the way to a key in the map of an open store, before LMDB follows them. */

/* A page whose keys are out of order stays readable. A writer would miss records in it, or store them twice.
 */
static bool mapped_verify(struct lmdb_store *s, enum store_table table, struct subtree t,
                          struct lmdb_path *path)
{
    const struct verifier v = {.page_bytes = s->page_bytes};
    if (t.pgno < LMDB_METAS || t.pgno >= s->map_bytes / s->page_bytes)
        return false;
    const uint8_t *page = s->map + t.pgno * s->page_bytes;
    size_t *verified = t.depth == 1 ? &path->leaves[t.pgno % LMDB_PATH_LEAVES]
                                    : &path->branches[t.pgno % LMDB_PATH_BRANCHES];
    if (*verified == t.pgno)
        return true;
    const bool is_unchanged = lmdb_sum_matches(s, t.pgno);
    t.ignores_order |= s->page_sums[t.pgno] && path->is_of_writer;
    if (!is_unchanged || !lmdb_page_verify(&v, &t, page)) {
        store_damage_note(&s->base, table, bytes_of(NULL, 0));
        t.ignores_order = true;
        const bool is_readable = is_unchanged && lmdb_page_verify(&v, &t, page);
        if (!is_readable)
            lmdb_damage_protect_late(s, table, t.pgno);
        if (!is_readable || path->is_of_writer)
            return false;
    }
    *verified = t.pgno;
    return true;
}

/* The number of the child that has the key, in a verified branch of n entries. */
static unsigned child_find(const uint8_t *page, unsigned n, struct bytes key)
{
    unsigned low = 1, high = n;
    while (low < high) {
        const unsigned middle = (low + high) / 2;
        if (bytes_cmp(entry_at(page, middle).key, key) > 0)
            high = middle;
        else
            low = middle + 1;
    }
    return low - 1;
}

static struct subtree child_of(const struct subtree *t, const uint8_t *page, unsigned n, unsigned i)
{
    const struct entry e = entry_at(page, i);
    struct subtree child = *t;
    child.pgno = entry_child(&e);
    child.depth--;
    child.low = i ? e.key : t->low;
    child.high = i + 1 < n ? entry_at(page, i + 1).key : t->high;
    return child;
}

static int head_get(const struct lmdb_store *s, MDB_txn *txn, enum store_table table, struct lmdb_db_head *db)
{
    if (table == STORE_FREE_LIST) {
        *db = lmdb_mapped_meta(s).dbs[0];
        return MDB_SUCCESS;
    }
    MDB_val name = {strlen(lmdb_table_names[table]), (void *)(uintptr_t)lmdb_table_names[table]}, head;
    if (mdb_get(txn, LMDB_MAIN_DBI, &name, &head) || head.mv_size != sizeof *db)
        return MDB_CORRUPTED;
    memcpy(db, head.mv_data, sizeof *db);
    return MDB_SUCCESS;
}

int lmdb_path_verify(struct lmdb_store *s, MDB_txn *txn, enum store_table table, struct bytes key,
                     struct lmdb_path *path)
{
    struct lmdb_db_head db;
    struct lmdb_page_head head;
    path->low = path->high = bytes_of(NULL, 0);
    path->leaf = NULL;
    if (head_get(s, txn, table, &db) || db.depth > LMDB_DEPTH_MAX)
        return MDB_CORRUPTED;
    if (!db.depth && db.root == SIZE_MAX)
        return MDB_SUCCESS;
    struct subtree t = {.kind = table == STORE_FREE_LIST ? TREE_FREE : TREE_TABLE,
                        .pgno = db.root,
                        .depth = db.depth,
                        .ignores_order = !path->checks_order && !path->is_of_writer};
    while (t.depth && mapped_verify(s, table, t, path)) {
        const uint8_t *page = s->map + t.pgno * s->page_bytes;
        if (t.depth == 1) {
            path->leaf = db.overflow_pages || t.kind == TREE_FREE ? page : NULL;
            return MDB_SUCCESS;
        }
        memcpy(&head, page, sizeof head);
        if (head.lower <= sizeof head ||
            head.lower > s->page_bytes) /* it has changed since it was verified */
            break;
        const unsigned n = (unsigned)(head.lower - sizeof head) / 2, i = child_find(page, n, key);
        const struct subtree parent = t;
        t = child_of(&parent, page, n, i);
        path->low = t.low;
        path->high = t.high;
        atomic_signal_fence(memory_order_seq_cst); /* the next page may fault */
        for (unsigned k = i - (i > 0); path->has_siblings && k <= i + 1 && k < n; k++)
            mapped_verify(s, table, child_of(&parent, page, n, k), path);
    }
    return MDB_CORRUPTED;
}

/* ---- page numbers that a commit frees or reuses ---- */

/* LMDB frees a page by the number in its head. With a wrong one, a later commit would overwrite a page that
 * is in use, or write far behind the end of the file. */

int lmdb_main_verify(const struct lmdb_store *s)
{
    const struct lmdb_db_head db = lmdb_mapped_meta(s).dbs[1];
    const struct subtree t = {.kind = TREE_MAIN, .pgno = db.root, .depth = db.depth};
    return lmdb_sum_matches(s, s->txnid % LMDB_METAS) && lmdb_pages_exist(s, t.pgno, 1) &&
                   lmdb_sum_matches(s, t.pgno) &&
                   lmdb_page_verify(&(struct verifier){.page_bytes = s->page_bytes}, &t,
                                    s->map + t.pgno * s->page_bytes)
               ? MDB_SUCCESS
               : MDB_CORRUPTED;
}

/* A value keeps its surplus pages if it has shrunk within a commit. If one of them seems to have a head of
 * its own, a walk of all trees decides, since a payload may look like that too. */
static bool surplus_is_sound(const struct lmdb_store *s, const struct lmdb_page_head *head,
                             size_t value_bytes)
{
    const size_t needed = (sizeof *head + value_bytes + s->page_bytes - 1) / s->page_bytes;
    for (size_t pgno = head->pgno + needed; pgno < head->pgno + head->pages; pgno++)
        if (lmdb_page_head(s->map + pgno * s->page_bytes).pgno == pgno)
            return !lmdb_has_damaged_pages(s->dir);
    return true;
}

static bool overflow_is_sound(const struct lmdb_store *s, const struct entry *e)
{
    const size_t pgno = lmdb_size_at(e->data);
    if (!lmdb_pages_exist(s, pgno, 1))
        return false;
    const struct lmdb_page_head head = lmdb_page_head(s->map + pgno * s->page_bytes);
    return overflow_head_fits(&head, pgno, e, s->page_bytes) && lmdb_pages_exist(s, pgno, head.pages) &&
           surplus_is_sound(s, &head, e->node.data_bytes);
}

/* LMDB keeps the numbers of a record of the free list in falling order. */
static bool free_pages_are_sound(const struct lmdb_store *s, const struct entry *e)
{
    struct bytes pgnos;
    size_t txnid, above = lmdb_mapped_meta(s).last_pgno + 1;
    if (!lmdb_free_record_read(e->key, bytes_of(e->data, e->node.data_bytes), &txnid, &pgnos))
        return false;
    for (uint32_t at = 0; at < pgnos.n; at += sizeof(size_t)) {
        if (lmdb_size_at(pgnos.p + at) >= above)
            return false;
        above = lmdb_size_at(pgnos.p + at);
    }
    return above >= LMDB_METAS;
}

int lmdb_path_values_verify(const struct lmdb_store *s, enum store_table table, const struct lmdb_path *path,
                            struct bytes key, bool is_prefix)
{
    const unsigned n = lmdb_page_entries(&(struct lmdb_pages){.page_bytes = s->page_bytes}, path->leaf);
    const unsigned first = is_prefix ? 0 : child_find(path->leaf, n, key);
    for (unsigned i = first; i < (is_prefix ? n : first + 1); i++) {
        const struct entry e = entry_at(path->leaf, i);
        if (!(is_prefix ? bytes_starts(e.key, key) : bytes_eq(e.key, key)))
            continue;
        if (e.node.flags ? !overflow_is_sound(s, &e)
                         : table == STORE_FREE_LIST && !free_pages_are_sound(s, &e))
            return MDB_CORRUPTED;
    }
    return MDB_SUCCESS;
}
