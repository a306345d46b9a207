/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_BLOBS_H
#define COVEY_CORE_PARTITION_BLOBS_H

/* A large message for many queues is stored once for each partition, as a blob. Each queue has a chunk of its
 * own that refers to it. A blob and all its chunks are in one batch, and no later chunk refers to it. So the
 * blob lists its chunks, and a sweep deletes it when none is left: nothing is counted when a chunk goes.
 *
 *     STORE_QUEUE  key    be64 0, which no session has | u8 0 | id
 *                  value  be32 bytes of the message record | the keys of its chunks
 *                  key    be64 0 | u8 1 | id | be32 number
 *                  value  a piece of the record
 *     its chunk    value  u8 2 | id | a message of a chunk (queue_disk.h), without its record
 *
 * Release 0.2.0 cannot read such a chunk, so blobs are written only if all members are known to be later. */

#include "node/kit/sendq.h"
#include "proto/base/buffer.h"
#include "storage/store.h"

struct partition;

/* Whether the slot's message is to be stored as a blob. */
bool blob_is_wanted(const struct partition *p, const struct slot *slot);
/* Puts the chunk of such a slot into the batch. */
void blob_chunk_put(struct partition *p, struct store_batch *b, struct bytes key, uint64_t seq,
                    const struct slot *slot);
/* Puts the blobs behind their chunks. */
void blobs_seal(struct partition *p, struct store_batch *b);
void blobs_tick(struct partition *p);

/* If the chunk refers to a blob, *chunk becomes an ordinary one in `room`. The reader's snapshot is the
 * chunk's. False: the blob cannot be read. */
bool blob_chunk_expand(struct store_reader *r, struct bytes *chunk, struct buffer *room);

#endif
