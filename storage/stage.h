/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_STAGE_H
#define COVEY_STORAGE_STAGE_H

/* Carries out operations on a memtable, and writes the puts and deletes that they come to as a record of the
 * journal (journal_log.h). */

#include "proto/base/buffer.h"
#include "storage/overlay.h"

struct stage_sums {
    uint64_t keys; /* that have a change */
    uint64_t cost; /* see stage_cost() */
    uint64_t room; /* that the tables may need for the puts */
};

struct stage {
    struct overlay view;   /* its first memtable gets the changes, as of its commit */
    struct buffer *record; /* NULL: none is written */

    struct stage_sums sums;
    int64_t added[STORE_TABLES]; /* records; below 0: fewer than before */
};

/* The cost of flushing changes, in bytes. Several of them share a page. */
static inline uint64_t stage_cost(uint64_t ops, uint64_t bytes)
{
    return 512 * ops + bytes;
}

/* Takes a snapshot of view.tables for itself. ERR_LIMIT: the cost has passed cost_max. Else the errors of a
 * reader that cannot go on. After an error the caller undoes the commit. */
MUST_USE enum err stage_batches(struct stage *s, const struct store_batch *const *batches, unsigned n,
                                uint64_t cost_max);
/* A put or a delete, as a record has it. */
size_t stage_change_size(const struct store_op *op);
/* Writes all of the change but its value, and returns the place for that. */
uint8_t *stage_change_head_put(uint8_t *at, const struct store_op *op);
/* Reads the next put or delete of a record. Returns false if no well-formed one follows. */
bool stage_change_take(struct cursor *c, struct store_op *out);
/* Within the caller's snapshot. ERR_CORRUPT: the record is malformed. */
MUST_USE enum err stage_record(struct stage *s, struct bytes record);

#endif
