/* SPDX-License-Identifier: Apache-2.0 */
/* LMDB keeps its table of readers in the file PATH-lock, and writes it through a map. Where such a write
 * needs a new block, a full disk answers with SIGBUS. So the table is beside the store only on file systems
 * that always overwrite in place, and otherwise in memory. One process has the store, so no other needs the
 * table. */
#include "storage/lmdb_store.h"

#include "proto/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { LOCK_FILE_BYTES = 64 * 1024 };

/* LMDB would make the file by ftruncate(), without blocks. */
static int lock_file_fill(const char *path)
{
    char name[PATH_MAX];
    if (snprintf(name, sizeof name, "%s-lock", path) >= (int)sizeof name)
        return ENAMETOOLONG;
    int fd = open(name, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno;
    uint8_t *zeros = mem_zalloc(LOCK_FILE_BYTES);
    errno = 0;
    ssize_t n = pwrite(fd, zeros, LOCK_FILE_BYTES, 0);
    int rc = n == LOCK_FILE_BYTES ? 0 : errno ? errno : ENOSPC;
    free(zeros);
    close(fd);
    return rc;
}

/* LMDB opens a link in a temporary folder, and so takes the table beside that link. Returns false if the
 * folder cannot be prepared, and otherwise LMDB's result in *rc. */
static bool open_by_link(MDB_env *env, const char *path, unsigned flags, int *rc)
{
    char folder[] = "/dev/shm/covey-lock-XXXXXX", target[PATH_MAX];
    if (!realpath(path, target) || !mkdtemp(folder))
        return false;
    char *name = lmdb_path_in(folder, "store");
    const bool is_ready = symlink(target, name) == 0 && lock_file_fill(name) == 0;
    if (is_ready)
        *rc = mdb_env_open(env, name, flags, 0600);
    store_lmdb_remove(folder);
    free(name);
    return is_ready;
}

int lmdb_open_with_lock_table(MDB_env *env, const char *path, unsigned flags)
{
    struct statfs fs;
    const bool is_in_place =
        statfs(path, &fs) == 0 && (fs.f_type == EXT4_SUPER_MAGIC || fs.f_type == TMPFS_MAGIC);
    int rc = lock_file_fill(path);
    if ((rc ? lmdb_err(rc) == ERR_NOSPC : !is_in_place) && open_by_link(env, path, flags, &rc))
        return rc;
    return rc ? rc : mdb_env_open(env, path, flags, 0600);
}
