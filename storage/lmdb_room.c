/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lmdb_store.h"

#include "storage/headroom.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* Room behind the last page in use, of two kinds.
 *
 * Blocks: LMDB never writes over a page in use, so deleting takes pages too, and on a full disk that would be
 * the end: what is stored could not be made less. So a megabyte is allocated ahead of need and is not for
 * growing: a transaction that would leave more in the tables than the file can hold without this reserve is
 * refused; one that leaves less, or as much, may use it. In a full map the same holds for its last pages.
 * What a large commit was given and did not need goes back to the disk.
 *
 * Length: the file is longer than that, by a hole that costs nothing. Pages which were taken and given back
 * within one transaction are counted but never written; without the hole a sound file could end before its
 * last page and look cut. */
enum { STEP_BYTES = 1 << 20, ALLOC_BYTES = 2 * STEP_BYTES, HOLE_BYTES = 16 * STEP_BYTES };
/* So much too much may stay: commits of one size do not take and give back each time. */
enum { SURPLUS_BYTES = 32 * STEP_BYTES };
/* Room is reserved only while so much more is left. */
enum { AMPLE_BYTES = 128 * STEP_BYTES };
enum {
    HEADROOM_BYTES_MIN = 4 * STEP_BYTES,
    HEADROOM_BYTES_MAX = 64 * STEP_BYTES,
    HEADROOM_DISK_BYTES_MIN = 200 * STEP_BYTES
};
enum { RESERVE_SHARE = 16, RESERVE_PAGES_MIN = 48, RESERVE_PAGES_MAX = 256 };

static uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* The file may not get longer than this: the map, or the process's limit, past which is a signal. */
static uint64_t file_bytes_most(const struct lmdb_store *s)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_FSIZE, &limit) < 0)
        return s->map_bytes;
    return min_u64(s->map_bytes, limit.rlim_cur);
}

static uint64_t step_up(uint64_t bytes)
{
    return (bytes + STEP_BYTES - 1) / STEP_BYTES * STEP_BYTES;
}

static bool is_full(int error)
{
    return error == ENOSPC || error == EDQUOT || error == EFBIG;
}

/* Blocks up to `want`; answers 0 or an errno. For a large commit, of which nobody knows how much it needs, as
 * many as the disk has are better than none. */
static int blocks_take(struct lmdb_store *s, int fd, uint64_t want, bool is_large)
{
    uint64_t bytes = want - s->alloc_bytes;
    int rc = 0;
    if (want > s->alloc_end)
        s->alloc_end = want; /* a disk that gets full on the way may leave blocks up to here */
    do {
        if (fallocate(fd, 0, (off_t)s->alloc_bytes, (off_t)bytes) == 0)
            s->alloc_bytes += bytes;
        else if (!is_full(rc = errno))
            return rc;
        bytes = bytes / 2 / STEP_BYTES * STEP_BYTES;
    } while (rc && is_large && bytes);
    return rc;
}

static void blocks_allocate(struct lmdb_store *s, int fd, uint64_t used, uint64_t bytes, uint64_t most)
{
    if (s->alloc_bytes < used)
        s->alloc_bytes = used;
    uint64_t need = used + bytes + STEP_BYTES, want = min_u64(step_up(used + bytes + ALLOC_BYTES), most);
    if (s->alloc_bytes >= need && !s->is_disk_tight)
        return;
    int rc = want > s->alloc_bytes ? blocks_take(s, fd, want, bytes > ALLOC_BYTES) : 0;
    s->is_disk_tight = is_full(rc) || need > most;
}

static uint64_t headroom_bytes(const struct lmdb_store *s, uint64_t used)
{
    return s->keeps_headroom ? min_u64(HEADROOM_BYTES_MIN + used / 4, HEADROOM_BYTES_MAX) : 0;
}

static void headroom_allocate(struct lmdb_store *s, int fd, uint64_t used, uint64_t most)
{
    const uint64_t want = min_u64(step_up(used + headroom_bytes(s, used)), most);
    if (s->keeps_headroom && !s->is_disk_tight && want > s->alloc_bytes)
        blocks_take(s, fd, want, false);
}

static void blocks_release(struct lmdb_store *s, int fd, uint64_t used)
{
    /* A journal that a crash has left needs the blocks that were reserved for it. */
    if (!s->reserved_bytes && atomic_load(&s->base.counts[STORE_JOURNAL]))
        return;
    uint64_t keep = step_up(used + ALLOC_BYTES + s->reserved_bytes + headroom_bytes(s, used));
    if (s->alloc_end <= keep + (s->is_disk_tight ? 0 : SURPLUS_BYTES))
        return;
    if (fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)keep, (off_t)(s->alloc_end - keep)) <
        0)
        return;
    s->alloc_end = keep;
    s->alloc_bytes = min_u64(s->alloc_bytes, keep);
}

static void length_extend(struct lmdb_store *s, int fd, uint64_t used, uint64_t bytes, uint64_t most)
{
    struct stat st;
    if (atomic_load_explicit(&s->file_bytes, memory_order_relaxed) >= used + bytes + HOLE_BYTES / 2)
        return;
    if (fstat(fd, &st) < 0)
        return;
    uint64_t size = (uint64_t)st.st_size, want = min_u64(step_up(used + bytes + HOLE_BYTES), most);
    if (want > size && ftruncate(fd, (off_t)want) == 0)
        size = want;
    atomic_store(&s->file_bytes, size);
}

static uint64_t used_bytes(const struct lmdb_store *s, int *fd)
{
    MDB_envinfo info;
    mdb_env_info(s->env, &info);
    mdb_env_get_fd(s->env, fd);
    return ((uint64_t)info.me_last_pgno + 1) * s->page_bytes;
}

/* That there is no room is no error here: what cannot be stored is found by the commit. */
void lmdb_room_make(struct lmdb_store *s, uint64_t bytes)
{
    int fd;
    uint64_t used = used_bytes(s, &fd), most = file_bytes_most(s);
    atomic_store(&s->base.end_bytes, used);
    blocks_allocate(s, fd, used, bytes, most);
    headroom_allocate(s, fd, used, most);
    length_extend(s, fd, used, bytes, most);
    atomic_store_explicit(&s->room_bytes,
                          s->is_disk_tight ? min_u64(s->alloc_bytes, s->map_bytes) : s->map_bytes,
                          memory_order_relaxed);
}

void lmdb_room_release(struct lmdb_store *s)
{
    int fd;
    uint64_t used = used_bytes(s, &fd);
    blocks_release(s, fd, used);
    lmdb_room_make(s, 0);
}

/* The bytes that the map and the disk have behind the last page in use. */
static uint64_t tail_bytes(struct lmdb_store *s, uint64_t used)
{
    struct statvfs disk;
    uint64_t end = file_bytes_most(s);
    if (statvfs(s->dir, &disk) == 0)
        end = min_u64(end, s->alloc_bytes + (uint64_t)disk.f_bavail * disk.f_frsize);
    return end > used ? end - used : 0;
}

static bool reserve_take(struct lmdb_store *s, uint64_t bytes)
{
    int fd;
    const uint64_t used = used_bytes(s, &fd), want = step_up(used + bytes + ALLOC_BYTES);
    if (s->is_disk_tight || want + AMPLE_BYTES > s->map_bytes)
        return false;
    if (want <= s->alloc_bytes)
        return true;
    if (tail_bytes(s, used) < bytes + AMPLE_BYTES)
        return false;
    const int rc = blocks_take(s, fd, want + 4 * STEP_BYTES, false);
    return rc == 0 || rc == EOPNOTSUPP;
}

/* A journal saves nothing in a store that does not sync each commit, so that one has no room for it. */
bool lmdb_reserve(struct store *base, uint64_t bytes)
{
    struct lmdb_store *s = lmdb_store_of(base);
    pthread_mutex_lock(&s->write_lock);
    const bool is_kept = !bytes || (s->sync == STORE_SYNC_ALWAYS && s->env && !s->damage.pages_n &&
                                    !s->damage.tables && reserve_take(s, bytes));
    if (is_kept)
        s->reserved_bytes = bytes;
    if (!bytes && s->env && !s->is_damaged)
        lmdb_room_release(s);
    pthread_mutex_unlock(&s->write_lock);
    return is_kept;
}

void lmdb_room_begin(struct lmdb_store *s)
{
    struct stat st;
    int fd;
    mdb_env_get_fd(s->env, &fd);
    atomic_store(&s->file_bytes, 0);
    if (fstat(fd, &st) != 0)
        st = (struct stat){0};
    s->alloc_end = (uint64_t)st.st_size; /* there may be blocks anywhere */
    s->alloc_bytes = 0;
    lmdb_room_make(s, 0);
    if (!s->is_disk_tight)
        return;
    /* A full XFS refuses fallocate() also for the blocks that the file has already. */
    s->alloc_bytes = min_u64((uint64_t)st.st_blocks * 512 / STEP_BYTES * STEP_BYTES,
                             min_u64(s->alloc_end, file_bytes_most(s)));
    lmdb_room_make(s, 0);
}

void lmdb_room_trim(struct lmdb_store *s)
{
    struct statvfs disk;
    if (statvfs(s->dir, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize >= HEADROOM_BYTES_MAX)
        lmdb_room_release(s);
}

void store_lmdb_keep_headroom(struct store *base)
{
    struct lmdb_store *s = lmdb_store_of(base);
    struct statvfs disk;
    s->keeps_headroom =
        statvfs(s->dir, &disk) == 0 && (uint64_t)disk.f_blocks * disk.f_frsize >= HEADROOM_DISK_BYTES_MIN;
}

uint64_t lmdb_room_max(const struct lmdb_store *s)
{
    uint64_t bytes = s->is_disk_tight ? min_u64(s->alloc_bytes, s->map_bytes) : s->map_bytes;
    uint64_t pages = bytes / s->page_bytes, reserve = pages / RESERVE_SHARE;
    if (reserve < RESERVE_PAGES_MIN)
        reserve = RESERVE_PAGES_MIN;
    if (reserve > RESERVE_PAGES_MAX)
        reserve = RESERVE_PAGES_MAX;
    return pages > reserve ? (pages - reserve) * s->page_bytes : 0;
}

/* The head of LMDB's MDB_txn, the same in all of 0.9. No call tells how far a transaction has reached, and at
 * the end of the map or of the disk that is what counts: a large delete needs pages in one piece, which only
 * the end of the file has for certain. So the field is read, and believed only if its neighbours are what
 * they should be. */
struct txn_head {
    void *parent;
    void *child;
    size_t next_pgno;
    size_t txnid;
    MDB_env *env;
};

uint64_t lmdb_room_taken(struct lmdb_store *s, MDB_txn *txn)
{
    MDB_envinfo info;
    struct txn_head head;
    memcpy(&head, txn, sizeof(head));
    mdb_env_info(s->env, &info);
    if (head.parent || head.child || head.txnid != mdb_txn_id(txn) || head.env != s->env ||
        head.next_pgno <= info.me_last_pgno || head.next_pgno > s->map_bytes / s->page_bytes)
        return 0;
    return (uint64_t)head.next_pgno * s->page_bytes;
}
