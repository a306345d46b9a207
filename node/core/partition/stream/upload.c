/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/upload.h"

#include "node/core/partition/message.h"
#include "node/core/session/blob_format.h"
#include "node/core/shard_i.h"

enum { SHARES_MIN = 4 };

bool upload_is_wanted(const struct send_queue *q, const struct entry *e)
{
    const struct shard *sh = q->source->shard;
    const uint32_t bytes = sh->node->conf.partitions.upload_bytes;
    return e->m->msg->payload_n > bytes && bytes && e->m->msg->qos && !e->goes_whole &&
           q->destination < DESTINATION_NODE &&
           sh->partitions->links[q->end.peer].features & RPC_FEATURE_UPLOADS &&
           !peers_has_old(&sh->node->peers);
}

/* The uploads of a source share upload_bytes. */
static uint32_t upload_part_bytes(const struct source *s)
{
    const uint32_t shares = s->uploads > SHARES_MIN ? s->uploads : SHARES_MIN;
    const uint32_t pieces = s->shard->node->conf.partitions.upload_bytes / shares / BLOB_PIECE_BYTES;
    return (pieces ? pieces : 1) * BLOB_PIECE_BYTES;
}

bool upload_step(struct send_queue *q, struct entry *e)
{
    struct upload *u = &q->upload;
    const struct bytes payload = msg_payload(e->m->msg);
    if (u->is_awaited || u->sent == payload.n)
        return !u->is_awaited;
    q->source->uploads += !u->payload_n;
    u->payload_n = payload.n;
    if (!e->m->payload_hash)
        e->m->payload_hash = blob_hash(payload, 0);
    const uint32_t most = upload_part_bytes(q->source), left = payload.n - u->sent;
    const struct bytes part = bytes_of(payload.p + u->sent, left < most ? left : most);
    SEND(q->source->shard, &q->end, upload, .number = e->m->number, .hash = e->m->payload_hash,
         .payload_n = payload.n, .offset = u->sent, .part = part);
    u->sent += part.n;
    u->is_awaited = true;
    return false;
}

void upload_on_answer(struct send_queue *q, const struct message_uploaded *m)
{
    const uint64_t now_ms = q->source->shard->now_ms;
    if (!q->upload.is_awaited || entry_of(q->unsent.next)->m->number != m->number)
        return;
    q->upload.is_awaited = false;
    if (m->is_refused) {
        entry_of(q->unsent.next)->goes_whole = true;
        upload_end(q);
    } else if (q->busy_until_ms < now_ms) {
        q->busy_until_ms = now_ms;
    }
}

void upload_end(struct send_queue *q)
{
    q->source->uploads -= q->upload.payload_n != 0;
    uidset_fini(&q->upload.waiting);
    q->upload = (struct upload){0};
}

void upload_cancel(struct send_queue *q)
{
    if (q->upload.payload_n)
        SEND(q->source->shard, &q->end, upload, .part = bytes_str(""));
    upload_end(q);
}
