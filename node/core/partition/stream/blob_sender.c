/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/blob_sender.h"

#include "node/core/partition/message.h"
#include "node/core/session/blob_format.h"
#include "node/core/shard_i.h"

enum { SHARES_MIN = 4 };

bool blob_sender_is_wanted(const struct send_queue *q, const struct entry *e)
{
    const struct shard *sh = q->source->shard;
    const uint32_t bytes = sh->node->conf.partitions.blob_window_bytes;
    return e->m->msg->payload_n > bytes && bytes && e->m->msg->qos && !e->goes_whole &&
           q->destination < DESTINATION_NODE &&
           sh->partitions->links[q->end.peer].features & RPC_FEATURE_BLOB_PARTS &&
           !peers_has_old(&sh->node->peers);
}

/* The blobs of a source share blob_window_bytes. */
static uint32_t blob_part_bytes(const struct source *s)
{
    const uint32_t shares = s->blobs > SHARES_MIN ? s->blobs : SHARES_MIN;
    const uint32_t pieces = s->shard->node->conf.partitions.blob_window_bytes / shares / BLOB_PIECE_BYTES;
    return (pieces ? pieces : 1) * BLOB_PIECE_BYTES;
}

bool blob_sender_step(struct send_queue *q, struct entry *e)
{
    struct blob_sender *b = &q->blob;
    const struct bytes payload = msg_payload(e->m->msg);
    if (b->is_awaited || b->sent == payload.n)
        return !b->is_awaited;
    q->source->blobs += !b->payload_n;
    b->payload_n = payload.n;
    if (!e->m->payload_hash)
        e->m->payload_hash = blob_hash(payload, 0);
    const uint32_t most = blob_part_bytes(q->source), left = payload.n - b->sent;
    const struct bytes part = bytes_of(payload.p + b->sent, left < most ? left : most);
    SEND(q->source->shard, &q->end, blob_part, .number = e->m->number, .hash = e->m->payload_hash,
         .payload_n = payload.n, .offset = b->sent, .part = part);
    b->sent += part.n;
    b->is_awaited = true;
    return false;
}

void blob_sender_on_ack(struct send_queue *q, const struct message_blob_ack *m)
{
    const uint64_t now_ms = q->source->shard->now_ms;
    if (!q->blob.is_awaited || entry_of(q->unsent.next)->m->number != m->number)
        return;
    q->blob.is_awaited = false;
    if (m->is_refused) {
        entry_of(q->unsent.next)->goes_whole = true;
        blob_sender_end(q);
    } else if (q->busy_until_ms < now_ms) {
        q->busy_until_ms = now_ms;
    }
}

void blob_sender_end(struct send_queue *q)
{
    q->source->blobs -= q->blob.payload_n != 0;
    uidset_fini(&q->blob.waiting);
    q->blob = (struct blob_sender){0};
}

void blob_sender_cancel(struct send_queue *q)
{
    if (q->blob.payload_n)
        SEND(q->source->shard, &q->end, blob_part, .part = bytes_str(""));
    blob_sender_end(q);
}
