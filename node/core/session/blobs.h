/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_BLOBS_H
#define COVEY_CORE_SESSION_BLOBS_H

/* A large message for many queues is stored once for each partition, or for each shard's local sessions, as a
 * blob. Each queue has a chunk of its own that refers to it. A blob and all its chunks are in one batch, and
 * no later chunk refers to it. So the blob lists its chunks, and a sweep deletes it when none is left:
 * nothing is counted when a chunk goes.
 *
 *     STORE_BLOBS  key    u8 0 | id
 *                  value  be32 bytes of the message record | the keys of its chunks
 *                  key    u8 1 | id | be32 number
 *                  value  a piece of the record
 *     its chunk    value  u8 2 | id | a message of a chunk (queue_disk.h), without its record
 *
 * An id is be64 an epoch | 7 random bytes | u8 the shard. Release 0.2.0 cannot read such a chunk, so blobs
 * are written only if all members are known to be later. */

#include "node/kit/sendq.h"
#include "proto/base/buffer.h"
#include "storage/store.h"

struct partition;
struct persist;
struct session;
struct shard;

/* Whether the slot's message is to be stored as a blob. */
bool blob_is_wanted(const struct session *s, const struct slot *slot);
/* Puts the chunk of such a slot into the batch. */
void blob_chunk_put(struct session *s, struct store_batch *b, struct bytes key, uint64_t seq,
                    const struct slot *slot);
/* Puts the blobs behind their chunks. */
void blobs_seal(struct persist *p, struct store_batch *b);
/* p NULL: the blobs of the shard's local sessions. */
void blobs_tick(struct shard *sh, struct partition *p);

/* If the chunk refers to a blob, *chunk becomes an ordinary one in `room`. The reader's snapshot is the
 * chunk's. False: the blob cannot be read. */
bool blob_chunk_expand(struct store_reader *r, struct bytes *chunk, struct buffer *room);

#endif
