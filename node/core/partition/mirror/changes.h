/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MIRROR_CHANGES_H
#define COVEY_CORE_MIRROR_CHANGES_H

/* The keys of the mirrored tables that commits have changed, in the order of the commits. The store's thread
 * adds them, whoever made the batch, and shard 0 takes them. */

#include "node/kit/spin.h"
#include "proto/base/buffer.h"

struct store_batch;

/* Begins as zeros. */
struct changes {
    uint32_t lock;
    struct buffer entries; /* of piece.h: PIECE_PUT and PIECE_DELETE, without values */
    uint64_t puts;         /* so far */
    bool has_overflowed;   /* entries were dropped, since nobody took them */
};

/* For store_watch(). */
void changes_add(void *changes, const struct store_batch *b);
uint64_t changes_puts(struct changes *c);
/* Replaces *out by the entries so far. Returns false if some were dropped. */
bool changes_take(struct changes *c, struct buffer *out, uint64_t *puts);

#endif
