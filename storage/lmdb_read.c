/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb_store.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "storage/checksum.h"
#include "storage/lmdb_format.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>

static struct lmdb_reader *reader_of(struct store_reader *r)
{
    return (struct lmdb_reader *)(void *)r;
}

/* Whether the map from p on has n bytes of file behind it. */
static bool is_in_file(struct lmdb_store *s, const uint8_t *p, uint64_t n)
{
    if (p < s->map || n > s->map_bytes || (size_t)(p - s->map) > s->map_bytes - n)
        return false;
    uint64_t end = (uint64_t)(p - s->map) + n;
    if (end <= atomic_load_explicit(&s->file_bytes, memory_order_relaxed))
        return true;
    int fd;
    struct stat st;
    return mdb_env_get_fd(s->env, &fd) == 0 && fstat(fd, &st) == 0 && end <= (uint64_t)st.st_size;
}

/* LMDB believes the lengths in its pages. Before anything is read by them, they are held against the page:
 * n bytes at p lie in one leaf page, or in the pages of one overflow run. */
static bool is_in_page(struct lmdb_store *s, const uint8_t *p, uint64_t n)
{
    const uint8_t *page = p - (((uintptr_t)p - (uintptr_t)s->map) & (s->page_bytes - 1));
    struct lmdb_page_head head;
    if (!is_in_file(s, page, s->page_bytes))
        return false;
    const size_t pgno = (size_t)(page - s->map) / s->page_bytes;
    if (lmdb_damage_has(s, pgno)) /* a fault would end the walk, where only one large value is lost */
        return false;
    memcpy(&head, page, sizeof(head));
    if (head.pgno != pgno)
        return false;
    uint64_t bytes = s->page_bytes;
    if (head.flags & LMDB_PAGE_OVERFLOW) {
        if (p != page + sizeof(head) || head.pages > s->map_bytes / s->page_bytes)
            return false;
        bytes *= head.pages;
    } else if (!(head.flags & LMDB_PAGE_LEAF)) {
        return false;
    }
    return n <= bytes && (size_t)(p - page) <= bytes - n && is_in_file(s, p, n);
}

static bool is_value_readable(struct lmdb_store *s, const MDB_val *stored)
{
    return stored->mv_size >= CHECKSUM_BYTES && stored->mv_size <= (size_t)STORE_VALUE_MAX + CHECKSUM_BYTES &&
           is_in_page(s, stored->mv_data, stored->mv_size);
}

enum err lmdb_value_check(struct lmdb_store *s, enum store_table t, struct bytes key, const MDB_val *stored,
                          struct bytes *value)
{
    if (!is_value_readable(s, stored))
        return ERR_CORRUPT;
    struct bytes v = bytes_of(stored->mv_data, stored->mv_size - CHECKSUM_BYTES);
    if (be32_get(v.p + v.n) != checksum(t, key, v))
        return ERR_CORRUPT;
    *value = v;
    return OK;
}

enum err lmdb_reader_new(struct store_reader **out, struct store *base)
{
    struct lmdb_store *s = lmdb_store_of(base);
    struct lmdb_reader *r = mem_zalloc(sizeof(*r));
    list_init(&r->in_store);
    pthread_mutex_lock(&s->readers_lock);
    list_push(&s->readers, &r->in_store);
    pthread_mutex_unlock(&s->readers_lock);
    *out = &r->base;
    return OK;
}

void lmdb_reader_drop(struct lmdb_reader *r)
{
    for (int t = 0; t < STORE_TABLES; t++) {
        if (r->cursors[t])
            mdb_cursor_close(r->cursors[t]);
        r->cursors[t] = NULL;
    }
    if (r->txn)
        mdb_txn_abort(r->txn);
    r->txn = NULL;
}

void lmdb_reader_free(struct store_reader *base)
{
    struct lmdb_reader *r = reader_of(base);
    struct lmdb_store *s = lmdb_store_of(base->store);
    pthread_mutex_lock(&s->readers_lock); /* a recovery holds it while it looks at readers */
    list_del(&r->in_store);
    lmdb_reader_drop(r);
    pthread_mutex_unlock(&s->readers_lock);
    free(r);
}

/* While the store is down a reader tries to bring it up, unless the writer is at work: a node that only
 * reads must get its store back too. */
static enum err recover_try(struct lmdb_store *s)
{
    if (pthread_mutex_trylock(&s->write_lock) != 0)
        return ERR_IO;
    enum err e = lmdb_recover(s);
    pthread_mutex_unlock(&s->write_lock);
    return e;
}

/* First busy, then a look at is_down; a recovery first sets is_down, then looks at busy. One of the two sees
 * the other, so a recovery never takes a transaction away under a reader. */
static enum err busy_enter(struct lmdb_store *s, struct lmdb_reader *r)
{
    for (int i = 0; i < 2; i++) {
        atomic_store(&r->is_busy, true);
        while (atomic_load(&s->is_swapping)) {
            atomic_store(&r->is_busy, false);
            pthread_mutex_lock(&s->swap_lock);
            atomic_store(&r->is_busy, true);
            pthread_mutex_unlock(&s->swap_lock);
        }
        if (!atomic_load(&s->is_down))
            return OK;
        atomic_store(&r->is_busy, false);
        enum err e = recover_try(s);
        if (e != OK)
            return e;
    }
    return ERR_IO;
}

static int snapshot_take(struct lmdb_store *s, struct lmdb_reader *r)
{
    r->renewed = 0;
    r->is_spoilt = false;
    r->path_table = STORE_TABLES;
    /* Branches are read so often that they stay in memory. So they are not verified again for each snapshot,
     * except by the scrub. */
    memset(r->path.leaves, 0, sizeof r->path.leaves);
    if (r->base.verifies_pages)
        memset(r->path.branches, 0, sizeof r->path.branches);
    return r->txn ? mdb_txn_renew(r->txn) : mdb_txn_begin(s->env, NULL, MDB_RDONLY, &r->txn);
}

/* LMDB takes a transaction that met a damaged page for lost as a whole: what else it could read needs a new
 * one. */
static int snapshot_mend(struct lmdb_reader *r)
{
    if (!r->is_spoilt)
        return MDB_SUCCESS;
    mdb_txn_reset(r->txn);
    return snapshot_take(lmdb_store_of(r->base.store), r);
}

enum err lmdb_read_begin(struct store_reader *base)
{
    struct lmdb_reader *r = reader_of(base);
    struct lmdb_store *s = lmdb_store_of(base->store);
    enum err e = busy_enter(s, r);
    if (e != OK)
        return e;
    int rc = snapshot_take(s, r);
    if (rc)
        atomic_store(&r->is_busy, false);
    return lmdb_err(rc == MDB_PANIC ? EIO : rc);
}

void lmdb_read_end(struct store_reader *base)
{
    struct lmdb_reader *r = reader_of(base);
    CHECK(r->txn && atomic_load(&r->is_busy)); /* no recovery has taken the snapshot away */
    mdb_txn_reset(r->txn);
    atomic_store(&r->is_busy, false);
}

/* A read inside the guard: look-up and check, since both touch pages. */
struct read {
    struct lmdb_reader *reader;
    enum store_table table;
    MDB_cursor_op op;
    MDB_val key;
    struct bytes *key_out;
    struct bytes *value_out;
    bool is_at_value; /* LMDB has found the record, so a fault from now on is in its value */
    enum err result;
};

/* A page with a wrong count hides records, and no checksum shows that. So the page that should have a key is
 * verified before the key counts as absent. */
static int path_verify(const struct read *q, struct bytes key)
{
    struct lmdb_reader *r = q->reader;
    if (r->path_table == q->table && lmdb_path_has(&r->path, key))
        return MDB_SUCCESS;
    r->path.checks_order = r->base.verifies_pages;
    r->path_table = STORE_TABLES;
    const int rc = lmdb_path_verify(lmdb_store_of(r->base.store), r->txn, q->table, key, &r->path);
    r->path_table = rc ? STORE_TABLES : q->table;
    return rc;
}

static int get(void *ctx)
{
    struct read *q = ctx;
    struct lmdb_store *s = lmdb_store_of(q->reader->base.store);
    MDB_val v;
    int rc = mdb_get(q->reader->txn, s->dbi[q->table], &q->key, &v);
    q->is_at_value = rc == MDB_SUCCESS;
    atomic_signal_fence(memory_order_seq_cst);
    if (rc == MDB_SUCCESS)
        q->result = lmdb_value_check(s, q->table, bytes_of(q->key.mv_data, q->key.mv_size), &v, q->value_out);
    if (rc == MDB_SUCCESS && q->result != OK && q->reader->base.shows_damaged && is_value_readable(s, &v))
        *q->value_out = bytes_of(v.mv_data, v.mv_size);
    if (rc != MDB_NOTFOUND || q->reader->base.is_peeking)
        return rc;
    rc = path_verify(q, bytes_of(q->key.mv_data, q->key.mv_size));
    return rc ? rc : MDB_NOTFOUND;
}

static int move(void *ctx)
{
    struct read *q = ctx;
    struct lmdb_store *s = lmdb_store_of(q->reader->base.store);
    MDB_val v;
    int rc = q->op == MDB_NEXT ? MDB_SUCCESS : path_verify(q, bytes_of(q->key.mv_data, q->key.mv_size));
    rc = rc ? rc : mdb_cursor_get(q->reader->cursors[q->table], &q->key, &v, q->op);
    if (rc)
        return rc;
    q->result = ERR_CORRUPT;
    if (q->key.mv_size == 0 || q->key.mv_size > STORE_KEY_MAX ||
        !is_in_page(s, q->key.mv_data, q->key.mv_size))
        return MDB_SUCCESS;
    const struct bytes key = bytes_of(q->key.mv_data, q->key.mv_size);
    const size_t pgno = (size_t)(key.p - s->map) / s->page_bytes;
    rc = q->reader->path.leaves[pgno % LMDB_PATH_LEAVES] == pgno ? MDB_SUCCESS : path_verify(q, key);
    if (rc)
        return rc;
    *q->key_out = key;
    q->is_at_value = true;
    atomic_signal_fence(memory_order_seq_cst);
    q->result = lmdb_value_check(s, q->table, *q->key_out, &v, q->value_out);
    return MDB_SUCCESS;
}

static enum err read_run(struct read *q, int (*fn)(void *ctx))
{
    struct lmdb_reader *r = q->reader;
    int rc = lmdb_try(lmdb_store_of(r->base.store), fn, q);
    if (rc == LMDB_DAMAGED && q->is_at_value) {
        rc = MDB_SUCCESS;
        q->result = ERR_CORRUPT;
    }
    if (rc == LMDB_DAMAGED)
        lmdb_store_of(r->base.store)->damage.tables |= 1u << q->table;
    if (rc && q->key_out)
        *q->key_out = bytes_of(NULL, 0);
    r->is_spoilt |= rc != MDB_SUCCESS && rc != MDB_NOTFOUND;
    if ((rc == LMDB_DAMAGED || rc == LMDB_UNREADABLE) && r->cursors[q->table]) {
        mdb_cursor_close(r->cursors[q->table]); /* left in the middle of a move */
        r->cursors[q->table] = NULL;
        r->renewed &= ~(1u << q->table);
    }
    const enum err e = rc ? lmdb_err(rc) : q->result;
    r->base.is_page_damaged = e == ERR_CORRUPT && (rc || (q->key_out && !q->key_out->n));
    if (r->base.is_page_damaged)
        store_damage_note(r->base.store, q->table, bytes_of(NULL, 0));
    return e;
}

enum err lmdb_get(struct store_reader *base, enum store_table t, struct bytes key, struct bytes *value)
{
    struct read q = {
        .reader = reader_of(base), .table = t, .key = {key.n, (void *)(uintptr_t)key.p}, .value_out = value};
    int rc = snapshot_mend(q.reader);
    return rc ? lmdb_err(rc) : read_run(&q, get);
}

/* A new or renewed cursor reads the head of its table from the main tree. mdb_stat() does that first, because
 * the guard would leak a cursor that is being made. */
static int cursor_renew(struct lmdb_reader *r, enum store_table t)
{
    const MDB_dbi dbi = lmdb_store_of(r->base.store)->dbi[t];
    if (r->renewed & 1u << t)
        return MDB_SUCCESS;
    int rc = r->cursors[t] ? mdb_cursor_renew(r->txn, r->cursors[t]) : mdb_stat(r->txn, dbi, &(MDB_stat){0});
    if (rc == MDB_SUCCESS && !r->cursors[t])
        rc = mdb_cursor_open(r->txn, dbi, &r->cursors[t]);
    if (rc == MDB_SUCCESS)
        r->renewed |= 1u << t;
    return rc;
}

static int seek(void *ctx)
{
    const struct read *q = ctx;
    const int rc = cursor_renew(q->reader, q->table);
    return rc ? rc : move(ctx);
}

enum err lmdb_seek(struct store_reader *base, enum store_table t, struct bytes from, struct bytes *key,
                   struct bytes *value)
{
    struct lmdb_reader *r = reader_of(base);
    struct read q = {.reader = r,
                     .table = t,
                     .op = from.n ? MDB_SET_RANGE : MDB_FIRST,
                     .key = {from.n, (void *)(uintptr_t)from.p},
                     .key_out = key,
                     .value_out = value};
    r->table = t;
    int rc = snapshot_mend(r);
    return rc ? lmdb_err(rc) : read_run(&q, seek);
}

enum err lmdb_next(struct store_reader *base, struct bytes *key, struct bytes *value)
{
    struct lmdb_reader *r = reader_of(base);
    struct read q = {.reader = r, .table = r->table, .op = MDB_NEXT, .key_out = key, .value_out = value};
    if (!(r->renewed &
          1u << r->table)) /* a get met damage since, and the position is gone with its snapshot */
        return ERR_CORRUPT;
    return read_run(&q, move);
}

static int page_end_find(void *ctx)
{
    struct read *q = ctx;
    return path_verify(q, bytes_of(q->key.mv_data, q->key.mv_size));
}

/* The page may be damaged, and the guard may end the search: its parent has said where it ends by then. */
bool lmdb_page_end(struct store_reader *base, enum store_table t, uint8_t key[STORE_KEY_MAX], uint32_t *key_n)
{
    struct read q = {.reader = reader_of(base), .table = t, .key = {*key_n, key}};
    q.reader->path = (struct lmdb_path){0};
    q.reader->path_table = STORE_TABLES;
    if (snapshot_mend(q.reader) == MDB_SUCCESS)
        lmdb_try(lmdb_store_of(base->store), page_end_find, &q);
    const struct bytes end = q.reader->path.high;
    if (!end.n)
        return false;
    bytes_put(key, end);
    *key_n = end.n;
    return true;
}

/* The pages stay in the page cache, and the next access maps them again. */
void lmdb_release(struct store_reader *base)
{
    const struct lmdb_store *s = lmdb_store_of(base->store);
    (void)madvise((void *)(uintptr_t)s->map, s->map_bytes, MADV_DONTNEED);
}
