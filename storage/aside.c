/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/aside.h"

#include "storage/lmdb_store.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The caller frees the path. */
static char *mark_path(const char *path, enum aside_reason reason)
{
    return lmdb_path_in(path, reason == ASIDE_MERGED     ? "merged"
                              : reason == ASIDE_SNAPSHOT ? "snapshot"
                                                         : "unusable");
}

void aside_mark(const char *path, enum aside_reason reason)
{
    char *mark = mark_path(path, reason);
    const int fd = open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0)
        close(fd);
    free(mark);
}

bool aside_undo(const char *path, const char *dir)
{
    char *mark = mark_path(path, ASIDE_UNUSABLE);
    unlink(mark);
    free(mark);
    return rename(path, dir) == 0;
}

static bool is_marked(const char *path, enum aside_reason reason)
{
    char *mark = mark_path(path, reason);
    const bool is_there = access(mark, F_OK) == 0;
    free(mark);
    return is_there;
}

void aside_each(const char *data_dir, void (*fn)(void *ctx, const struct aside *a), void *ctx)
{
    DIR *dir = opendir(data_dir);
    if (!dir)
        return;
    for (const struct dirent *e; (e = readdir(dir));) {
        const bool is_own = bytes_starts(bytes_str(e->d_name), bytes_str("store" ASIDE_INFIX));
        if (!is_own && !bytes_starts(bytes_str(e->d_name), bytes_str("replicated" ASIDE_INFIX)))
            continue;
        char *path = lmdb_path_in(data_dir, e->d_name);
        fn(ctx, &(struct aside){.name = e->d_name,
                                .path = path,
                                .reason = is_own                            ? ASIDE_SALVAGED
                                          : is_marked(path, ASIDE_MERGED)   ? ASIDE_MERGED
                                          : is_marked(path, ASIDE_UNUSABLE) ? ASIDE_UNUSABLE
                                          : is_marked(path, ASIDE_SNAPSHOT) ? ASIDE_SNAPSHOT
                                                                            : ASIDE_UNKNOWN,
                                .time_ms = strtoull(strchr(e->d_name, '-') + 1, NULL, 10)});
        free(path);
    }
    closedir(dir);
}

/* The mark goes last, so that an interrupted removal is repeated. */
bool aside_remove(const struct aside *a)
{
    char *mark = mark_path(a->path, a->reason);
    store_lmdb_remove(a->path);
    unlink(mark);
    free(mark);
    return rmdir(a->path) == 0;
}
