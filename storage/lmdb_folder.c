/* SPDX-License-Identifier: Apache-2.0 */
/* The files in the folder of a store. */
#include "storage/lmdb_store.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "storage/journal_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

char *lmdb_path_in(const char *dir, const char *name)
{
    size_t n = strlen(dir) + strlen(name) + 2;
    char *path = mem_alloc(n);
    snprintf(path, n, "%s/%s", dir, name);
    return path;
}

bool lmdb_folder_sync(const char *dir)
{
    const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return false;
    const int error = fsync(fd) < 0 ? errno : 0;
    close(fd);
    errno = error;
    return !error;
}

bool lmdb_folder_lock(const char *dir, int *fd)
{
    char *path = lmdb_path_in(dir, "lock");
    *fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    const int error = errno;
    free(path);
    errno = error;
    return *fd >= 0 && flock(*fd, LOCK_EX | LOCK_NB) == 0;
}

bool lmdb_folder_has(const char *dir, const char *name)
{
    char *path = lmdb_path_in(dir, name);
    const bool has = access(path, F_OK) == 0;
    free(path);
    return has;
}

bool store_lmdb_exists(const char *dir)
{
    return lmdb_folder_has(dir, "store") || lmdb_folder_has(dir, "checkpoint");
}

void store_lmdb_remove(const char *dir)
{
    static const char *const names[] = {"store",      "store-lock",      "store.new", "store.new-lock",
                                        "checkpoint", JOURNAL_FILE_NAME, "lock"};
    for (size_t i = 0; i < array_len(names); i++) {
        char *path = lmdb_path_in(dir, names[i]);
        unlink(path);
        free(path);
    }
    rmdir(dir);
}

bool store_lmdb_move(const char *from_dir, const char *to_dir)
{
    char *from = lmdb_path_in(from_dir, "store"), *to = lmdb_path_in(to_dir, "store");
    int rc = renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE);
    if (rc < 0 && errno == EINVAL) /* the file system lacks the flag */
        rc = link(from, to);
    const int error = errno;
    free(from);
    free(to);
    errno = error;
    return rc == 0 && lmdb_folder_sync(to_dir);
}
