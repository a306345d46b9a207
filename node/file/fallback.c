/* SPDX-License-Identifier: Apache-2.0 */
#include "node/file/fallback.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool errno_is_disk_full(int error)
{
    return error == ENOSPC || error == EDQUOT;
}

/* The proper folder counts by its inode, which is the same however its path is spelt. */
static bool fallback_locate(char out[FALLBACK_PATH_MAX], const char *path, bool creates)
{
    char copy[PATH_MAX], folder[FALLBACK_PATH_MAX - sizeof "/file"];
    struct stat proper, st;
    unsigned long long hash;
    if (snprintf(copy, sizeof copy, "%s", path) >= (int)sizeof copy || stat(dirname(copy), &proper) != 0)
        return false;
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    const uint64_t key[2] = {proper.st_dev, proper.st_ino};
    crypto_shorthash((uint8_t *)&hash, (const uint8_t *)name, strlen(name), (const uint8_t *)key);
    snprintf(folder, sizeof folder, "/dev/shm/covey-%016llx", hash);
    if (creates)
        (void)mkdir(folder, 0700);
    if (lstat(folder, &st) != 0 || !S_ISDIR(st.st_mode) || st.st_mode & (S_IRWXG | S_IRWXO) ||
        (st.st_uid != geteuid() && st.st_uid != proper.st_uid))
        return false;
    snprintf(out, FALLBACK_PATH_MAX, "%s/file", folder);
    return true;
}

bool fallback_make(char out[FALLBACK_PATH_MAX], const char *path)
{
    const int error = errno;
    const bool is_made = fallback_locate(out, path, true);
    errno = error;
    return is_made;
}

bool fallback_find(char out[FALLBACK_PATH_MAX], const char *path)
{
    return fallback_locate(out, path, false);
}

void fallback_remove(const char *fallback)
{
    char copy[FALLBACK_PATH_MAX];
    snprintf(copy, sizeof copy, "%s", fallback);
    unlink(copy);
    rmdir(dirname(copy));
}
