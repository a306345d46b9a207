/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb_store.h"

#include "proto/base/mem.h"
#include "storage/lmdb_format.h"
#include "storage/checksum.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { READERS_MAX = 1000 };
#define MAP_BYTES_DEFAULT ((uint64_t)64 << 30)
#define MAP_BYTES_MIN     ((uint64_t)1 << 20)

const char *const lmdb_table_names[STORE_TABLES] = {
    [STORE_META] = "meta",         [STORE_SESSIONS] = "sessions",
    [STORE_SUBS] = "subs",         [STORE_QUEUE] = "queue",
    [STORE_STATE] = "state",       [STORE_RETAINED] = "retained",
    [STORE_HANDOFF] = "handoff",   [STORE_SEEN] = "seen",
    [STORE_PARCELS] = "parcels",   [STORE_RETAINED_META] = "retained_meta",
    [STORE_BANS] = "bans",         [STORE_DELAYED] = "delayed",
    [STORE_REQUESTS] = "requests", [STORE_GOT] = "got",
    [STORE_BLOBS] = "blobs",       [STORE_PIECES] = "pieces",
    [STORE_JOURNAL] = "journal",
};

/* path with suffix behind it; the caller frees it. */
static char *path_with(const char *path, const char *suffix)
{
    size_t n = strlen(path), m = strlen(suffix);
    char *out = mem_alloc(n + m + 1);
    memcpy(out, path, n);
    memcpy(out + n, suffix, m + 1);
    return out;
}

static int env_open_once(struct lmdb_store *s, const char *path, unsigned flags, size_t map_bytes)
{
    int rc = mdb_env_create(&s->env);
    if (rc)
        return rc;
    mdb_env_set_maxdbs(s->env, STORE_TABLES);
    mdb_env_set_maxreaders(s->env, READERS_MAX);
    mdb_env_set_mapsize(s->env, map_bytes);
    mdb_env_set_userctx(s->env, s);
    mdb_env_set_assert(s->env, lmdb_on_assert);
    rc = lmdb_open_with_lock_table(s->env, path, MDB_NOSUBDIR | MDB_NOTLS | flags);
    if (rc) {
        mdb_env_close(s->env);
        s->env = NULL;
    }
    return rc;
}

/* Reserves the address space, less and less of it until there is enough. */
static int env_open(struct lmdb_store *s, const char *path, unsigned flags)
{
    size_t map_bytes = s->map_bytes_max ? s->map_bytes_max : MAP_BYTES_DEFAULT;
    map_bytes &= ~(size_t)(sysconf(_SC_PAGESIZE) - 1);
    if (map_bytes < MAP_BYTES_MIN)
        map_bytes = MAP_BYTES_MIN;
    for (;; map_bytes /= 2) {
        const int rc = env_open_once(s, path, flags, map_bytes);
        if ((rc != ENOMEM && rc != EINVAL) || map_bytes / 2 < MAP_BYTES_MIN)
            return rc;
    }
}

static int tables_open(struct lmdb_store *s, MDB_txn *txn)
{
    for (int t = 0; t < STORE_TABLES; t++) {
        int rc = mdb_dbi_open(txn, lmdb_table_names[t], MDB_CREATE, &s->dbi[t]);
        if (rc)
            return rc;
    }
    return MDB_SUCCESS;
}

int lmdb_format_put(struct lmdb_store *s, MDB_txn *txn, uint32_t number)
{
    MDB_cursor *c;
    uint8_t format[4];
    be32_put(format, number);
    int rc = mdb_cursor_open(txn, s->dbi[STORE_META], &c);
    if (rc)
        return rc;
    rc = lmdb_put(c, STORE_META, bytes_str(STORE_FORMAT_KEY), bytes_of(format, sizeof(format)));
    mdb_cursor_close(c);
    return rc;
}

static enum err file_fill(struct lmdb_store *s, const char *path)
{
    const int fd = lmdb_nocow_create(path);
    if (fd < 0)
        return lmdb_fail(s, errno);
    close(fd);
    int rc = env_open(s, path, 0);
    if (rc)
        return lmdb_fail(s, rc);
    MDB_txn *txn = NULL;
    rc = mdb_txn_begin(s->env, NULL, 0, &txn);
    if (!rc)
        rc = tables_open(s, txn);
    if (!rc)
        rc = lmdb_format_put(s, txn, STORE_FORMAT);
    if (!rc)
        rc = mdb_txn_commit(txn);
    else
        mdb_txn_abort(txn);
    mdb_env_close(s->env);
    s->env = NULL;
    return lmdb_fail(s, rc);
}

enum err lmdb_dir_sync(struct lmdb_store *s)
{
    return lmdb_fail(s, lmdb_folder_sync(s->dir) ? 0 : errno);
}

/* A store comes into being whole, by a rename: one that was interrupted leaves only a .new to be removed. */
enum err lmdb_env_create(struct lmdb_store *s)
{
    char *path = path_with(s->path, ".new");
    char *lock = path_with(path, "-lock");
    unlink(path);
    enum err e = file_fill(s, path);
    unlink(lock);
    if (e == OK && rename(path, s->path) < 0)
        e = lmdb_fail(s, errno);
    if (e == OK)
        e = lmdb_dir_sync(s);
    else
        unlink(path);
    free(lock);
    free(path);
    return e;
}

static bool is_leaf_start(const struct lmdb_store *s, const uint8_t *at)
{
    struct lmdb_page_head head, stored;
    int fd;
    memcpy(&head, at, sizeof head);
    return head.flags == LMDB_PAGE_LEAF && head.pgno < s->map_bytes / s->page_bytes &&
           mdb_env_get_fd(s->env, &fd) == 0 &&
           disk_read(fd, &stored, sizeof stored, (off_t)(head.pgno * s->page_bytes)) == sizeof stored &&
           memcmp(&head, &stored, sizeof head) == 0;
}

/* Every page begins with its number, so any record of a leaf tells where page 0 is mapped. The map is aligned
 * to this machine's pages, and the file may have the larger ones of another machine. */
static void map_find(struct lmdb_store *s, const void *in_page)
{
    const size_t machine_bytes = (size_t)sysconf(_SC_PAGESIZE);
    const size_t step = machine_bytes < s->page_bytes ? machine_bytes : s->page_bytes;
    const uint8_t *page = (const uint8_t *)((uintptr_t)in_page & ~(uintptr_t)(step - 1));
    size_t pgno;
    for (size_t back = step; back < s->page_bytes && !is_leaf_start(s, page); back += step)
        page -= step;
    memcpy(&pgno, page, sizeof(pgno));
    s->map = page - pgno * s->page_bytes;
}

static enum err format_check(struct lmdb_store *s, MDB_txn *txn)
{
    struct bytes name = bytes_str(STORE_FORMAT_KEY), value;
    MDB_val key = {name.n, (void *)(uintptr_t)name.p}, stored;
    int rc = mdb_get(txn, s->dbi[STORE_META], &key, &stored);
    if (rc)
        return rc == MDB_NOTFOUND ? lmdb_fail(s, MDB_INVALID) : lmdb_fail(s, rc);
    map_find(s, stored.mv_data);
    enum err e = lmdb_value_check(s, STORE_META, name, &stored, &value);
    if (e != OK)
        return e;
    if (value.n != 4)
        return ERR_CORRUPT;
    s->format = be32_get(value.p);
    return s->format > STORE_FORMAT_NEWEST ? ERR_VERSION : OK;
}

struct load {
    struct lmdb_store *s;
    MDB_txn *txn;
    enum err result;
};

static int load_tables(void *ctx)
{
    struct load *l = ctx;
    int rc = tables_open(l->s, l->txn);
    if (rc)
        return rc;
    l->result = format_check(l->s, l->txn);
    rc = l->result == OK ? lmdb_damage_protect(l->s) : MDB_SUCCESS;
    return rc ? rc : lmdb_counts_load(l->s, l->txn);
}

static int load_commit(void *txn)
{
    return mdb_txn_commit(txn);
}

/* Opening a table that is there writes nothing, so this works on a full disk too. */
static enum err tables_load(struct lmdb_store *s)
{
    struct load l = {.s = s, .result = OK};
    int rc = mdb_txn_begin(s->env, NULL, 0, &l.txn);
    if (rc)
        return lmdb_fail(s, rc);
    rc = lmdb_try(s, load_tables, &l);
    if (rc || l.result != OK) {
        mdb_txn_abort(l.txn);
        return rc ? lmdb_fail(s, rc) : l.result;
    }
    rc = lmdb_try(s, load_commit, l.txn); /* new tables need the list of free pages */
    if (rc == LMDB_DAMAGED || rc == LMDB_UNREADABLE)
        mdb_txn_abort(l.txn);
    return lmdb_fail(s, rc);
}

/* What was read so far may be in the page cache only, left by a process that was killed. Before anything of
 * it is written over, it is brought to the disk. */
static enum err durable_begin(struct lmdb_store *s)
{
    if (s->sync == STORE_SYNC_INTERVAL)
        return lmdb_checkpoint(s);
    bool is_needed = s->sync == STORE_SYNC_ALWAYS || access(s->checkpoint, F_OK) == 0;
    int rc = is_needed ? mdb_env_sync(s->env, 1) : MDB_SUCCESS;
    return rc ? lmdb_fail(s, rc) : lmdb_checkpoint_drop(s);
}

/* LMDB reads the meta pages outside of the guard, where a read error would end the process. So they are kept
 * in memory, if the limit of locked memory allows it. */
static void metas_lock(struct lmdb_store *s)
{
    int fd;
    void *metas = mdb_env_get_fd(s->env, &fd)
                      ? MAP_FAILED
                      : mmap(NULL, LMDB_METAS * s->page_bytes, PROT_READ, MAP_SHARED | MAP_LOCKED, fd, 0);
    s->locked_metas = metas == MAP_FAILED ? NULL : metas;
}

/* After a read error, the map has no read-ahead. The meta pages are read first, since LMDB's own read of them
 * would fail on a bad block nearby. */
static unsigned read_errors_prepare(const struct lmdb_store *s)
{
    if (!disk_errors_get().has_any)
        return 0;
    (void)lmdb_file_check(s->path, &(struct lmdb_file_info){0}, &(const char *){NULL});
    return MDB_NORDAHEAD;
}

enum err lmdb_env_up(struct lmdb_store *s)
{
    int rc = env_open(s, s->path, (s->sync == STORE_SYNC_ALWAYS ? 0 : MDB_NOSYNC) | read_errors_prepare(s));
    if (rc)
        return lmdb_fail(s, rc);
    int dead = 0;
    mdb_reader_check(s->env, &dead);
    MDB_envinfo info;
    MDB_stat st;
    mdb_env_info(s->env, &info);
    mdb_env_stat(s->env, &st);
    s->page_bytes = st.ms_psize;
    s->map_bytes = info.me_mapsize;
    metas_lock(s);
    lmdb_room_begin(s);
    enum err e = tables_load(s);
    if (e == OK) {
        mdb_env_info(s->env, &info);
        s->txnid = info.me_last_txnid;
        e = lmdb_fail(s, lmdb_sums_begin(s));
    }
    if (e == OK)
        e = durable_begin(s);
    if (e != OK)
        lmdb_env_down(s);
    return e;
}

void lmdb_env_down(struct lmdb_store *s)
{
    if (s->pin)
        mdb_txn_abort(s->pin);
    s->pin = NULL;
    lmdb_sums_end(s);
    if (s->locked_metas)
        munmap(s->locked_metas, LMDB_METAS * s->page_bytes);
    s->map = s->locked_metas = NULL;
    mdb_env_close(s->env);
    s->env = NULL;
}
