/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb_verify_i.h"

#include "storage/lmdb_format.h"

/* Verifies the pages on the way to a key in the map of an open store, before LMDB follows them. */

/* Keys out of order are reported, but they do not harm a writer, and the page's records stay readable. */
static bool mapped_verify(struct lmdb_store *s, enum store_table table, struct subtree t,
                          struct lmdb_path *path)
{
    const struct verifier v = {.page_bytes = s->page_bytes};
    if (t.pgno < LMDB_METAS || t.pgno >= s->map_bytes / s->page_bytes)
        return false;
    const uint8_t *page = s->map + t.pgno * s->page_bytes;
    size_t *verified = t.depth == 1 ? &path->leaves[t.pgno % LMDB_PATH_LEAVES]
                                    : &path->branches[t.pgno % LMDB_PATH_BRANCHES];
    if (*verified != t.pgno && !lmdb_page_verify(&v, &t, page)) {
        store_damage_note(&s->base, table, bytes_of(NULL, 0));
        t.ignores_order = true;
        if (!lmdb_page_verify(&v, &t, page)) {
            lmdb_damage_protect_late(s, table, t.pgno);
            return false;
        }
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
        const uint8_t *meta = s->map + s->txnid % LMDB_METAS * s->page_bytes;
        memcpy(db, meta + offsetof(struct lmdb_meta_page, meta.dbs), sizeof *db);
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
    if (head_get(s, txn, table, &db) || db.depth > LMDB_DEPTH_MAX)
        return MDB_CORRUPTED;
    if (!db.depth && db.root == SIZE_MAX)
        return MDB_SUCCESS;
    struct subtree t = {.kind = table == STORE_FREE_LIST ? TREE_FREE : TREE_TABLE,
                        .pgno = db.root,
                        .depth = db.depth,
                        .ignores_order = !path->checks_order};
    while (t.depth && mapped_verify(s, table, t, path)) {
        if (t.depth == 1)
            return MDB_SUCCESS;
        const uint8_t *page = s->map + t.pgno * s->page_bytes;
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
