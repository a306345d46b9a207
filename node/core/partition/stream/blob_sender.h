/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_BLOB_SENDER_H
#define COVEY_CORE_PARTITION_STREAM_BLOB_SENDER_H

/* A stream sends a large payload ahead of its message. It sends one part at a time, and the
 * partition commits each to a blob (blob_receiver.h). So neither a link nor a batch has much of the payload
 * at once. When the stream ends, the next one begins a new blob. */

#include "node/core/partition/stream/entry.h"
#include "node/core/shard_i.h"

/* The next part of a payload. The blobs of a source share blob_window_bytes. The first part is small, because
 * more blobs may begin in the same turn. */
struct bytes blob_part_at(const struct source *s, struct bytes payload, uint32_t offset);

static inline bool blob_sender_is_wanted(const struct send_queue *q, const struct entry *e)
{
    const struct shard *sh = q->source->shard;
    return e->m->is_large && !peers_has_old(&sh->node->peers) && e->m->msg->qos && !e->goes_whole &&
           q->destination < DESTINATION_NODE &&
           sh->partitions->links[q->end.peer].features & RPC_FEATURE_BLOB_PARTS;
}

/* Begins or continues the blob of the first unsent entry. True: the message can be sent. */
bool blob_sender_step(struct send_queue *q, struct entry *e);
void blob_sender_on_ack(struct send_queue *q, const struct message_blob_ack *m);
/* Both are harmless without a blob. blob_sender_cancel() also tells the destination. */
void blob_sender_end(struct send_queue *q);
void blob_sender_cancel(struct send_queue *q);

/* Moves the large unsent messages into the outbox, because a handover has no time for their parts. All
 * partitions that still lack a message share one record, so the batch has its payload once. */
void blob_sender_spill(struct send_queue *q);

#endif
