/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk_read.h"

#include "proto/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    FOLIO_BYTES_MAX = 2 << 20,
    BLOCK_TRIES = 4,
    BLOCK_PAUSE_US = 25000, /* before the second try; each further pause is four times as long */
    /* Bad blocks come in runs. For so long after one, the tries of the next have no pauses. */
    BAD_RUN_MS = 10000,
};

struct block_id {
    uint64_t device, inode, offset;
};

static struct {
    pthread_mutex_t lock;
    struct disk_errors errors;
    uint64_t run_end_ms;
    struct block_id bad[DISK_BAD_BLOCKS_MAX];
} disk_history = {.lock = PTHREAD_MUTEX_INITIALIZER};

static thread_local uint64_t thread_outages;

/* A block that is being judged. */
struct block_trial {
    struct block_id id;
    int fd; /* a second descriptor of the file, from uncached_open() */
    char path[PATH_MAX];
};

/* ---- the errors so far ---- */

uint64_t disk_outages(void)
{
    return thread_outages;
}

struct disk_errors disk_errors_get(void)
{
    pthread_mutex_lock(&disk_history.lock);
    const struct disk_errors errors = disk_history.errors;
    pthread_mutex_unlock(&disk_history.lock);
    return errors;
}

static void disk_outage_note(void)
{
    thread_outages++;
    pthread_mutex_lock(&disk_history.lock);
    disk_history.errors.outage_ms = mono_ms();
    pthread_mutex_unlock(&disk_history.lock);
}

/* The caller holds the lock. */
static bool is_known_bad(const struct block_id *id)
{
    for (uint32_t i = 0; i < disk_history.errors.bad_blocks; i++)
        if (memcmp(&disk_history.bad[i], id, sizeof *id) == 0)
            return true;
    return false;
}

/* Returns false if the disk has too many bad blocks. */
static bool bad_block_note(const struct block_trial *t)
{
    struct disk_errors *errors = &disk_history.errors;
    const size_t size = strlen(t->path) + 1, kept = size < sizeof errors->path ? size : sizeof errors->path;
    pthread_mutex_lock(&disk_history.lock);
    const bool is_known = is_known_bad(&t->id), has_room = errors->bad_blocks < DISK_BAD_BLOCKS_MAX;
    if (!is_known && has_room) {
        disk_history.bad[errors->bad_blocks++] = t->id;
        disk_history.run_end_ms = mono_ms() + BAD_RUN_MS;
        memcpy(errors->path, t->path + size - kept, kept);
    }
    pthread_mutex_unlock(&disk_history.lock);
    return is_known || has_room;
}

/* ---- one block, alone ---- */

/* Direct I/O passes on the block layer's codes for a medium error and for a wrong checksum. */
static bool is_medium_error(int error)
{
    return error == EIO || error == ENODATA || error == EILSEQ || error == EBADMSG;
}

/* Where the file system refuses O_DIRECT, the advice to the page cache has to do. */
static int uncached_open(const char *path)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        (void)fcntl(fd, F_SETFL, O_DIRECT);
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    }
    return fd;
}

/* Read-ahead makes large folios. One with a bad block fails as a whole for as long as it is cached. */
static ssize_t uncached_read(int fd, uint8_t *block, off_t at)
{
    (void)posix_fadvise(fd, at - at % FOLIO_BYTES_MAX, FOLIO_BYTES_MAX, POSIX_FADV_DONTNEED);
    const ssize_t n = pread(fd, block, DISK_BLOCK_BYTES, at);
    return n < 0 && errno == EINVAL && fcntl(fd, F_SETFL, 0) == 0 ? pread(fd, block, DISK_BLOCK_BYTES, at)
                                                                  : n;
}

/* Zeros prove nothing, since a hole is read without the disk. */
static bool block_has_data(int fd, off_t at)
{
    alignas(DISK_BLOCK_BYTES) uint8_t block[DISK_BLOCK_BYTES];
    const ssize_t n = at < 0 ? 0 : uncached_read(fd, block, at);
    return n > 0 && (block[0] || memcmp(block, block + 1, (size_t)n - 1) != 0);
}

/* Tries the far blocks first, because each bad neighbour may take the disk seconds. */
static bool file_returns_data(int fd, off_t around)
{
    for (off_t distance = (off_t)DISK_BAD_BLOCKS_MAX * DISK_BLOCK_BYTES; distance >= DISK_BLOCK_BYTES;
         distance /= 4)
        if (block_has_data(fd, around - distance) || block_has_data(fd, around + distance))
            return true;
    return false;
}

/* The file of the checkpoint may have no other data, so the store beside it is asked too. */
static bool disk_returns_data(const struct block_trial *t)
{
    char path[PATH_MAX + sizeof "/store"];
    const char *slash = strrchr(t->path, '/');
    if (file_returns_data(t->fd, (off_t)t->id.offset))
        return true;
    snprintf(path, sizeof path, "%.*s/store", slash ? (int)(slash - t->path) : 0, t->path);
    const int fd = slash ? uncached_open(path) : -1;
    if (fd < 0)
        return false;
    const bool has_data = block_has_data(fd, 0);
    close(fd);
    return has_data;
}

/* Other blocks are read after each try. So a bad block has failed between two reads that have worked. */
static enum disk_verdict block_trial_run(const struct block_trial *t, uint8_t *block)
{
    pthread_mutex_lock(&disk_history.lock);
    const bool is_known = is_known_bad(&t->id), pauses = !is_known && mono_ms() >= disk_history.run_end_ms;
    disk_history.errors.has_any = true;
    pthread_mutex_unlock(&disk_history.lock);
    for (unsigned i = 0; i < (is_known ? 2 : BLOCK_TRIES); i++) {
        if (i && pauses)
            usleep((useconds_t)BLOCK_PAUSE_US << 2 * (i - 1));
        if (uncached_read(t->fd, block, (off_t)t->id.offset) > 0)
            return DISK_READABLE;
        if (!is_medium_error(errno) || !disk_returns_data(t))
            return DISK_OUTAGE;
    }
    return bad_block_note(t) ? DISK_BAD_BLOCK : DISK_OUTAGE;
}

/* `at` is the start of a block. *left: the bytes that the file has from there on. */
static enum disk_verdict block_reread(int fd, off_t at, uint8_t *block, off_t *left)
{
    char link[32];
    struct stat st;
    if (fstat(fd, &st) != 0)
        return DISK_OUTAGE;
    *left = st.st_size - at;
    if (*left <= 0)
        return DISK_BEHIND_END;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    struct block_trial t = {.id = {st.st_dev, st.st_ino, (uint64_t)at}, .fd = uncached_open(link)};
    if (t.fd < 0)
        return DISK_OUTAGE;
    (void)!readlink(link, t.path, sizeof t.path - 1);
    const enum disk_verdict verdict = block_trial_run(&t, block);
    close(t.fd);
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    if (verdict == DISK_READABLE)
        (void)posix_fadvise(fd, at, DISK_BLOCK_BYTES, POSIX_FADV_WILLNEED);
    return verdict;
}

enum disk_verdict disk_block_judge(int fd, off_t at)
{
    alignas(DISK_BLOCK_BYTES) uint8_t block[DISK_BLOCK_BYTES];
    const enum disk_verdict verdict = block_reread(fd, at - at % DISK_BLOCK_BYTES, block, &(off_t){0});
    if (verdict == DISK_OUTAGE)
        disk_outage_note();
    return verdict;
}

/* ---- reads ---- */

/* As pread(), up to the end of the first block. */
static ssize_t block_part_reread(int fd, uint8_t *out, size_t n, off_t at)
{
    alignas(DISK_BLOCK_BYTES) uint8_t block[DISK_BLOCK_BYTES] = {0};
    const off_t skipped = at % DISK_BLOCK_BYTES;
    off_t left = 0;
    const enum disk_verdict verdict = block_reread(fd, at - skipped, block, &left);
    if (verdict == DISK_OUTAGE) {
        errno = EIO;
        return -1;
    }
    if (left <= skipped)
        return 0;
    if (verdict == DISK_BAD_BLOCK)
        memset(block, 0, sizeof block);
    const size_t most = (size_t)((left < DISK_BLOCK_BYTES ? left : DISK_BLOCK_BYTES) - skipped);
    const size_t part = n < most ? n : most;
    memcpy(out, block + skipped, part);
    return (ssize_t)part;
}

ssize_t disk_read(int fd, void *buf, size_t n, off_t at)
{
    size_t done = 0;
    while (done < n) {
        uint8_t *to = (uint8_t *)buf + done;
        ssize_t got = pread(fd, to, n - done, at + (off_t)done);
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0 && is_medium_error(errno))
            got = block_part_reread(fd, to, n - done, at + (off_t)done);
        if (got < 0) {
            disk_outage_note();
            return -1;
        }
        if (got == 0)
            break;
        done += (size_t)got;
    }
    return (ssize_t)done;
}
