/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_ASIDE_H
#define COVEY_STORAGE_ASIDE_H

/* The folders of a data directory with a store that was set aside: store.aside-TIME, and
 * replicated.aside-TIME. An empty file in the latter tells the reason. */

#include <stdint.h>

#define ASIDE_INFIX ".aside-"

enum aside_reason {
    ASIDE_UNKNOWN,  /* an earlier release has made the folder */
    ASIDE_UNUSABLE, /* the replicated store was damaged, or came from a backup of the disk */
    ASIDE_MERGED,   /* the replicated store is of the node's former cluster */
    ASIDE_SALVAGED, /* the node's own store was damaged */
    ASIDE_SNAPSHOT, /* the replicated store is an unchanged snapshot of the disk */
};

struct aside {
    const char *name, *path;
    enum aside_reason reason;
    uint64_t time_ms;
};

/* Notes the reason in the folder. If that fails, the reason stays unknown. */
void aside_mark(const char *path, enum aside_reason reason);
/* Moves the folder of an unusable store back to `dir`, which is empty or missing. False: errno says why. */
bool aside_undo(const char *path, const char *dir);
void aside_each(const char *data_dir, void (*fn)(void *ctx, const struct aside *a), void *ctx);
/* Deletes the folder of a replicated store. Returns false if it is still there. */
bool aside_remove(const struct aside *a);

#endif
