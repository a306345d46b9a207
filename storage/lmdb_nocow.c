/* SPDX-License-Identifier: Apache-2.0 */
/* btrfs writes each change to a new block, so on a full disk nothing could be deleted from a store. A file
 * with the attribute NOCOW is overwritten in place. Only an empty file can get that attribute. */
#include "storage/lmdb_store.h"

#include "proto/base/mem.h"
#include "storage/lmdb_checkpoint.h"

#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { NOCOW_SPARE_BYTES = 64 << 20 }; /* that the disk must have besides the copy */

/* With RAID or DUP, btrfs repairs a bad block from another copy, but only by a checksum. NOCOW has none. */
static bool btrfs_has_spare_copies(int fd)
{
    enum { SPACES_MAX = 64 }; /* one for each pair of a kind of block and a profile */
    struct btrfs_ioctl_space_args *args = mem_zalloc(sizeof *args + SPACES_MAX * sizeof args->spaces[0]);
    args->space_slots = SPACES_MAX;
    bool has_copies = ioctl(fd, BTRFS_IOC_SPACE_INFO, args) != 0;
    for (uint64_t i = 0; i < args->total_spaces; i++) {
        const uint64_t flags = args->spaces[i].flags;
        has_copies |= flags & BTRFS_BLOCK_GROUP_DATA &&
                      flags & BTRFS_BLOCK_GROUP_PROFILE_MASK & ~BTRFS_BLOCK_GROUP_RAID0;
    }
    free(args);
    return has_copies;
}

/* NOCOW excludes the attributes about compression, by which an operator keeps copy-on-write. */
static bool nocow_is_wanted(int fd, struct statfs *fs, int *flags)
{
    return fstatfs(fd, fs) == 0 && (uint32_t)fs->f_type == BTRFS_SUPER_MAGIC &&
           ioctl(fd, FS_IOC_GETFLAGS, flags) == 0 && !(*flags & (FS_NOCOW_FL | FS_COMPR_FL | FS_NOCOMP_FL)) &&
           !btrfs_has_spare_copies(fd);
}

int lmdb_nocow_create(const char *path)
{
    struct statfs fs;
    int flags[2] = {0}; /* the call is declared with a long, and takes an int */
    const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0 && nocow_is_wanted(fd, &fs, flags)) {
        flags[0] |= FS_NOCOW_FL;
        (void)ioctl(fd, FS_IOC_SETFLAGS, flags);
    }
    return fd;
}

static bool nocow_copy(int from, const char *path, off_t data_bytes)
{
    struct stat st;
    int flags[2] = {0};
    const int to = lmdb_nocow_create(path);
    if (to < 0)
        return false;
    bool is_copied = ioctl(to, FS_IOC_GETFLAGS, flags) == 0 && flags[0] & FS_NOCOW_FL &&
                     fstat(from, &st) == 0 && st.st_uid == geteuid();
    for (off_t at = 0; is_copied && at < data_bytes && at < st.st_size;)
        is_copied = sendfile(to, from, &at, (size_t)(data_bytes - at)) > 0;
    is_copied = is_copied && ftruncate(to, st.st_size) == 0 && fsync(to) == 0;
    close(to);
    return is_copied;
}

/* Returns true if a copy has replaced the file. */
static bool nocow_replace(const struct lmdb_store *s, const char *path, uint64_t data_bytes)
{
    struct statfs fs;
    int flags[2] = {0};
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_replaced = false;
    if (nocow_is_wanted(fd, &fs, flags)) {
        char *copy = lmdb_path_in(s->dir, "store.new");
        unlink(copy);
        is_replaced = fs.f_bavail * (uint64_t)fs.f_bsize >= data_bytes + NOCOW_SPARE_BYTES &&
                      nocow_copy(fd, copy, (off_t)data_bytes) && rename(copy, path) == 0;
        unlink(copy);
        free(copy);
        LOG(s->log, LOG_NOTICE, "storage %s path=\"%s\"", is_replaced ? "nocow_set" : "nocow_not_set",
            log_escape((char[LOG_ESCAPED_MAX]){0}, bytes_str(path)));
    }
    close(fd);
    return is_replaced;
}

enum err lmdb_nocow_convert(struct lmdb_store *s, uint64_t data_bytes)
{
    if (s->damage.pages_n)
        return OK;
    const bool is_replaced = nocow_replace(s, s->path, data_bytes);
    return nocow_replace(s, s->checkpoint, (uint64_t)LMDB_CHECKPOINT_SLOTS * LMDB_CHECKPOINT_SLOT_BYTES) ||
                   is_replaced
               ? lmdb_dir_sync(s)
               : OK;
}
