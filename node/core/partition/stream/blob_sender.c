/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/blob_sender.h"

#include "node/core/partition/stream/blob_size.h"
#include "node/core/partition/message.h"
#include "node/core/session/blob_format.h"
#include "node/core/shard_i.h"

struct bytes blob_part_at(const struct source *s, struct bytes payload, uint32_t offset)
{
    const uint32_t shares = s->blobs > BLOB_SHARES_MIN ? s->blobs : BLOB_SHARES_MIN;
    const uint32_t pieces = s->shard->node->conf.partitions.blob_window_bytes / shares / BLOB_PIECE_BYTES;
    const uint32_t most = (pieces && offset ? pieces : 1) * BLOB_PIECE_BYTES, left = payload.n - offset;
    return bytes_of(payload.p + offset, left < most ? left : most);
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
    const struct bytes part = blob_part_at(q->source, payload, b->sent);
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

/* The unsent entry of a message, if it is in memory only; else NULL. q may be NULL. */
static struct entry *unstored_entry_find(const struct send_queue *q, const struct stream_message *m)
{
    if (!q || !q->unsettled)
        return NULL;
    list_each (at, &q->unsent)
        if (entry_of(at)->m == m && entry_of(at)->is_unsettled && !entry_of(at)->record)
            return entry_of(at);
    return NULL;
}

static void large_message_spill(struct source *s, const struct stream_message *m)
{
    struct entry *entries[PARTITIONS_MAX];
    struct destinations to = {0};
    bool was_sent = false;
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++) {
        entries[i] = unstored_entry_find(s->send_queues[i], m);
        to.partitions |= (uint64_t)(entries[i] != NULL) << i;
        was_sent |= entries[i] && entries[i]->was_sent;
    }
    struct outbox_record *record = outbox_put(s, m, &to, was_sent);
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++) {
        if (!entries[i])
            continue;
        COUNT(s->shard, STREAM_SPILLED);
        entries[i]->record = record;
        record->refs++;
        outbox_await(s, entry_take_pending(s->send_queues[i], entries[i]));
    }
    outbox_unref(s, record);
}

void blob_sender_spill(struct send_queue *q)
{
    if (!q->unsettled || q->destination >= DESTINATION_NODE)
        return;
    list_each (at, &q->unsent) {
        const struct entry *e = entry_of(at);
        if (e->is_unsettled && !e->record && e->m->is_large && !peers_has_old(&q->source->shard->node->peers))
            large_message_spill(q->source, e->m);
    }
}
