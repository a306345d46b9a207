/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/journal_file.h"

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "storage/journal_block.h"
#include "storage/lmdb_store.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { JOURNAL_FILE_BYTES_MAX = 32 << 20 };

struct disk_file {
    struct journal_file base;
    struct log_sink *log;
    char *dir, *path;
    int fd;
};

static struct disk_file *disk_file_of(struct journal_file *f)
{
    return container_of(f, struct disk_file, base);
}

static bool disk_file_failed(const struct disk_file *f)
{
    char path[LOG_ESCAPED_MAX];
    const char *error = strerror(errno);
    LOG(f->log, LOG_WARNING, "storage journal_file_failed path=\"%s\" error=\"%s\"",
        log_escape(path, bytes_str(f->path)), error);
    return false;
}

static enum err disk_file_read(struct journal_file *base, uint32_t at, uint8_t *block)
{
    struct disk_file *f = disk_file_of(base);
    if (f->fd < 0 && (f->fd = open(f->path, O_RDONLY | O_CLOEXEC)) < 0)
        return errno == ENOENT ? ERR_NOTFOUND : ERR_IO;
    const ssize_t n = disk_read(f->fd, block, JOURNAL_BLOCK_BYTES, (off_t)at * JOURNAL_BLOCK_BYTES);
    return n < 0 ? ERR_IO : n < JOURNAL_BLOCK_BYTES ? ERR_NOTFOUND : OK;
}

/* O_DIRECT halves the processor time of a commit. A file system may refuse it, here or at the first write. */
static bool disk_file_create(struct disk_file *f)
{
    f->fd = open(f->path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (f->fd < 0)
        return false;
    (void)fcntl(f->fd, F_SETFL, O_DIRECT);
    return lmdb_folder_sync(f->dir);
}

static bool disk_file_write(struct journal_file *base, uint32_t at, const uint8_t *blocks, uint32_t n)
{
    struct disk_file *f = disk_file_of(base);
    const size_t bytes = (size_t)n * JOURNAL_BLOCK_BYTES;
    const off_t offset = (off_t)at * JOURNAL_BLOCK_BYTES;
    if (f->fd < 0 && !disk_file_create(f))
        return disk_file_failed(f);
    ssize_t written = pwrite(f->fd, blocks, bytes, offset);
    if (written < 0 && errno == EINVAL && fcntl(f->fd, F_SETFL, 0) == 0)
        written = pwrite(f->fd, blocks, bytes, offset);
    if (written >= 0)
        errno = ENOSPC; /* the cause of a short write */
    return written == (ssize_t)bytes || disk_file_failed(f);
}

/* A file that somebody has deleted keeps nothing. fstat() would make the kernel store exact times for it. */
static bool disk_file_sync(struct journal_file *base)
{
    const struct disk_file *f = disk_file_of(base);
    struct statx st;
    if (statx(f->fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_NLINK, &st) == 0 && !st.stx_nlink) {
        errno = ENOENT;
        return disk_file_failed(f);
    }
    return fdatasync(f->fd) == 0 || disk_file_failed(f);
}

static void disk_file_close(struct disk_file *f)
{
    if (f->fd >= 0)
        close(f->fd);
    f->fd = -1;
}

static void disk_file_remove(struct journal_file *base)
{
    struct disk_file *f = disk_file_of(base);
    disk_file_close(f);
    unlink(f->path);
}

struct journal_file *journal_file_new(const char *dir, struct log_sink *log)
{
    struct disk_file *f = mem_alloc(sizeof *f);
    *f = (struct disk_file){.base = {.blocks_max = JOURNAL_FILE_BYTES_MAX / JOURNAL_BLOCK_BYTES,
                                     .salt = (uint32_t)clock_us(CLOCK_REALTIME),
                                     .read = disk_file_read,
                                     .write = disk_file_write,
                                     .sync = disk_file_sync,
                                     .remove = disk_file_remove},
                            .log = log,
                            .dir = mem_text(dir),
                            .path = lmdb_path_in(dir, JOURNAL_FILE_NAME),
                            .fd = -1};
    return &f->base;
}

void journal_file_free(struct journal_file *base)
{
    struct disk_file *f = disk_file_of(base);
    disk_file_close(f);
    free(f->path);
    free(f->dir);
    free(f);
}
