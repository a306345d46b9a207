/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_BLOBS_H
#define COVEY_CORE_SESSION_BLOBS_H

/* A large payload for many queues is stored once for each partition, or for each shard's local sessions, as a
 * blob. Each queue has a chunk of its own that refers to it. The blob lists its chunks, and a sweep deletes
 * it when none is left: nothing is counted when a chunk goes. A later batch finds the blob by its content,
 * and adds its own chunks to that list.
 *
 *     STORE_BLOBS  key    u8 0 | id
 *                  value  be32 bytes of the blob | the keys of its chunks
 *                  key    u8 1 | id | be32 number
 *                  value  a piece of the blob
 *     its chunk    value  u8 2 | id | the messages of a chunk (queue_disk.h), without their last bytes, which
 *                         are the blob
 *
 * An id is be64 a hash of the payload, with its highest bit set | 7 random bytes | u8 the shard that sweeps
 * it. Release 0.3.0 reads and sweeps such blobs. Its own ids begin with an epoch, and its blobs are whole
 * message records. Release 0.2.0 cannot read a blob, so blobs are written only if all members are known to be
 * later. */

#include "node/core/session/blob_format.h"
#include "node/core/session/blobs_state.h"
#include "node/kit/sendq.h"
#include "storage/store.h"

struct partition;
struct persist;
struct session;
struct shard;

enum { BLOB_CHUNK_KEY_N = 16 };

/* Whether the slot's payload is to be stored as a blob. */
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
/* If the chunk refers to a blob that is the payload of its last message, returns the blob's id, and *messages
 * ends with the length of that payload. Otherwise returns NULL. */
const uint8_t *blob_chunk_split(struct bytes chunk, struct bytes *messages);
/* As blob_chunk_expand(), but such a payload is read only if the shard has no copy (payloads.h). *owner is
 * then a reference to that copy, and the last message of *chunk has an empty payload. Otherwise *owner is
 * NULL. */
bool blob_chunk_share(struct session *s, struct bytes *chunk, struct buffer *room, struct msg **owner);

/* ---- a partition's blob that is written over several batches ---- */

/* The blob begins with a head that lists no chunk. So the sweep of any later leader deletes it, unless a
 * batch has found it by its content meanwhile. Begins as zeros. */
struct blob_writer {
    struct blob_writer *next;
    uint32_t payload_n; /* 0: the writer is closed */
    uint32_t written;
    struct payload_assembly *assembly; /* may be NULL */
    struct msg *owner; /* of the shard's copy of the payload; NULL: the writer is not finished */
    uint8_t id[BLOB_ID_N];
};

void blob_writer_open(struct blob_writer *w, struct partition *p, uint64_t hash, uint32_t payload_n);
/* Puts the next part into the next batch. False: it is too long, or ends within a piece. */
MUST_USE bool blob_writer_append(struct blob_writer *w, struct partition *p, struct bytes part);
/* Sets w->owner, after the commit of the last part. False: the payload cannot be had. */
bool blob_writer_finish(struct blob_writer *w, struct partition *p);
/* Whether a finished writer of the partition has a payload of this length. */
bool blob_writers_have(const struct partition *p, uint32_t payload_n);
/* Leaves the blob to the sweep. Harmless if the writer is closed. */
void blob_writer_close(struct blob_writer *w, struct partition *p);

/* ---- the rows, for a restore ---- */

void blob_id_make(uint8_t id[BLOB_ID_N], struct bytes payload, uint8_t shard, uint64_t random);
void blob_pieces_put(struct store_batch *b, const uint8_t *id, struct bytes payload);
void blob_head_put(struct store_batch *b, const uint8_t *id, uint32_t payload_n, struct bytes chunk_keys);
/* Puts a chunk that refers to the blob, and returns where the caller writes its messages_n bytes. */
uint8_t *blob_chunk_reserve(struct store_batch *b, struct bytes key, const uint8_t *id, size_t messages_n);

#endif
