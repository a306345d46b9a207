/* SPDX-License-Identifier: Apache-2.0 */
/* LMDB uses free pages again, but never shortens its file. Compaction copies the records into a new store,
 * and renames that file over the old one. It reads as any reader does, so that a damaged page ends it with an
 * error, and not the process. */
#include "storage/lmdb_store.h"

#include "proto/base/clock.h"
#include "storage/walk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    COMMIT_BYTES = 4 << 20,
    SPARE_BYTES = 8 << 20, /* that the disk must have besides the records */
    /* A thread with a snapshot may wait for a second one, so the readers are stopped only briefly at a time.
     */
    STOP_US = 5000,
    POLL_US = 100,
    AGAIN_US = 20000,
    SWAP_TRIES = 400,
};

uint64_t lmdb_file_bytes(struct store *base)
{
    struct stat st;
    return stat(lmdb_store_of(base)->path, &st) == 0 ? (uint64_t)st.st_blocks * 512 : 0;
}

static enum err batch_commit(struct store *to, struct store_batch *b, struct store_compaction *c)
{
    const struct store_batch *list = b;
    const enum err e = atomic_load(&c->is_cancelled) ? ERR_CLOSED : b->ops ? store_commit(to, &list, 1) : OK;
    atomic_fetch_add(&c->copied_bytes, b->n);
    store_batch_reset(b);
    return e;
}

static enum err table_copy(struct store_walk *w, struct store *to, struct store_compaction *c)
{
    struct store_batch b;
    enum err e = OK;
    store_batch_init(&b);
    while (e == OK && store_walk_next(w) && w->result == OK) {
        store_batch_put(&b, w->table, w->key, w->value);
        e = b.n >= COMMIT_BYTES ? batch_commit(to, &b, c) : OK;
    }
    if (e == OK)
        e = w->result == ERR_NOTFOUND ? batch_commit(to, &b, c) : w->result;
    store_batch_fini(&b);
    return e;
}

/* *txnid: the last transaction of the copy. */
static enum err copy_make(struct lmdb_store *s, const char *dir, struct store_compaction *c, size_t *txnid)
{
    struct store *to;
    struct store_reader *reader;
    struct statvfs disk;
    if (statvfs(s->dir, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < s->data_bytes + SPARE_BYTES)
        return ERR_NOSPC;
    enum err e = store_open_lmdb(
        &to, &(struct store_conf){
                 .dir = dir, .sync = STORE_SYNC_OFF, .map_bytes_max = s->map_bytes, .log = s->log});
    if (e != OK)
        return e;
    e = store_reader_new(&reader, &s->base);
    if (e == OK) {
        reader->is_raw = true;
        e = store_read_begin(reader);
        for (int t = 0; e == OK && t < STORE_TABLES; t++)
            e = table_copy(&(struct store_walk){.reader = reader, .table = (enum store_table)t}, to, c);
        store_reader_free(reader);
    }
    e = e == OK ? store_sync_now(to) : e;
    *txnid = lmdb_store_of(to)->txnid;
    store_close(to);
    return e;
}

/* Gives the closed copy a later transaction than the store has, so that store_position() does not fall. */
static enum err copy_renumber(const struct lmdb_store *s, const char *dir, size_t *txnid)
{
    struct lmdb_meta_page page;
    char *path = lmdb_path_in(dir, "store");
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    free(path);
    if (fd < 0)
        return ERR_IO;
    enum err e = lmdb_file_meta_get(fd, s->page_bytes, *txnid, &page);
    page.meta.txnid = *txnid += s->txnid;
    e = e == OK ? lmdb_file_meta_set(fd, &page) : e;
    close(fd);
    return e;
}

static void readers_resume(struct lmdb_store *s)
{
    atomic_store(&s->is_swapping, false);
    pthread_mutex_unlock(&s->swap_lock);
}

/* True: the environment is closed, and readers wait until readers_resume(). */
static bool readers_stop(struct lmdb_store *s)
{
    for (int i = 0; i < SWAP_TRIES; i++) {
        pthread_mutex_lock(&s->swap_lock);
        atomic_store(&s->is_swapping, true);
        for (const uint64_t end = clock_us(CLOCK_MONOTONIC) + STOP_US; clock_us(CLOCK_MONOTONIC) < end;) {
            if (lmdb_env_end(s))
                return true;
            usleep(POLL_US);
        }
        readers_resume(s);
        usleep(AGAIN_US);
    }
    return false;
}

/* Both files are whole on the disk, so a crash may leave either. A checkpoint fits the old one only. */
static enum err files_swap(struct lmdb_store *s, const char *dir, size_t txnid)
{
    const int rc = mdb_env_sync(s->env, 1);
    s->is_sync_suspect |= rc != MDB_SUCCESS;
    if (s->is_sync_suspect)
        return ERR_IO;
    if (!readers_stop(s))
        return ERR_AGAIN;
    char *copy = lmdb_path_in(dir, "store");
    const int old = open(s->path, O_RDONLY | O_CLOEXEC); /* its blocks are freed when the readers go on */
    enum err e = lmdb_checkpoint_drop(s);
    if (e == OK && rename(copy, s->path) != 0)
        e = lmdb_fail(s, errno);
    if (e == OK) {
        s->txnid = txnid;
        e = lmdb_dir_sync(s);
    }
    const enum err up = lmdb_env_up(s);
    atomic_store(&s->is_down, up != OK);
    readers_resume(s);
    if (old >= 0)
        close(old);
    free(copy);
    return e == OK ? up : e;
}

enum err lmdb_compact(struct store *base, struct store_compaction *c)
{
    struct lmdb_store *s = lmdb_store_of(base);
    char *dir = lmdb_path_in(s->dir, LMDB_COMPACTING);
    size_t txnid = 0;
    pthread_mutex_lock(&s->write_lock);
    enum err e = s->is_damaged || s->damage.pages_n ? ERR_CORRUPT : lmdb_recover(s);
    if (e == OK)
        e = copy_make(s, dir, c, &txnid);
    if (e == OK)
        e = copy_renumber(s, dir, &txnid);
    if (e == OK)
        e = files_swap(s, dir, txnid);
    store_lmdb_remove(dir);
    pthread_mutex_unlock(&s->write_lock);
    free(dir);
    return e;
}
