/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_OVERLAY_H
#define COVEY_STORAGE_OVERLAY_H

/* Reads a snapshot of the tables with the changes of memtables laid over it. The results are those of
 * store.h. */

#include "storage/memtable.h"
#include "storage/store.h"

enum { OVERLAY_MEMTABLES = 2 };

struct overlay {
    struct store_reader *tables;                   /* with a snapshot; only its kind's functions are called */
    struct memtable *memtables[OVERLAY_MEMTABLES]; /* the newer one first; each may be NULL */
    uint64_t commit;                               /* later changes are not seen */
    struct bytes prefix;                           /* a walk ends at the first key that does not begin so */

    /* The position in each of them, at or behind `key`. */
    struct bytes key;
    const struct memtable_node *nodes[OVERLAY_MEMTABLES];
    struct {
        enum err result;
        struct bytes key, value;
    } stored;
};

MUST_USE enum err overlay_get(const struct overlay *o, enum store_table t, struct bytes key,
                              struct bytes *value);
MUST_USE enum err overlay_seek(struct overlay *o, enum store_table t, struct bytes from, struct bytes *key,
                               struct bytes *value);
MUST_USE enum err overlay_next(struct overlay *o, struct bytes *key, struct bytes *value);

#endif
