/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/queue_state.h"

#include "node/core/session/session.h"
#include "storage/batch.h"

/* The end of the messages that wait only for this batch. They are sent as soon as it is stored, and count as
 * sent: after a sudden end of the node nobody else could tell that the client may have them. */
static uint64_t sent_soon(const struct session *s)
{
    const struct sendq *q = s->q;
    if (!s->conn || q->inflight >= s->inflight_max)
        return q->sent;
    uint64_t end = q->sent + s->inflight_max - q->inflight;
    return end < q->win.end ? end : q->win.end;
}

static bool is_sent_soon(const struct slot *slot, uint64_t seq, uint64_t soon)
{
    return seq < soon && slot->state == SLOT_READY && slot->msg && slot->qos == 2;
}

/* How many slots from low on have a state worth keeping. Not only what is before q->sent: that goes back to
 * low when the client comes again, while what is behind it may be released or done. */
static uint32_t states_count(const struct sendq *q, uint64_t soon)
{
    uint64_t end = q->win.end;
    if (end > sendq_low(q) + UINT16_MAX)
        end = sendq_low(q) + UINT16_MAX;
    while (end > sendq_low(q) && ring_at(&q->win, end - 1)->state == SLOT_READY &&
           !is_sent_soon(ring_at(&q->win, end - 1), end - 1, soon))
        end--;
    return (uint32_t)(end - sendq_low(q));
}

void queue_state_seal(struct session *s, struct store_batch *b, uint64_t reserved)
{
    struct sendq *q = s->q;
    /* The record counts the messages that the store has, and that wait when it is loaded. */
    uint64_t soon = q ? sent_soon(s) : 0,
             queued = q && q->queued > q->transient ? q->queued - q->transient : 0;
    uint64_t queued_bytes =
        queued && q->queued_bytes > q->transient_bytes ? q->queued_bytes - q->transient_bytes : 0;
    uint32_t states = q ? states_count(q, soon) : 0;
    uint32_t ids = s->rx2 ? s->rx2->n : 0;
    uint8_t key[8];
    be64_put(key, s->number);
    for (uint64_t seq = q ? q->sent : 0; seq < soon; seq++) {
        const struct slot *slot = ring_at(&q->win, seq);
        if (!is_sent_soon(slot, seq, soon))
            continue;
        queued -= queued > 0;
        queued_bytes -= queued_bytes > msg_size(slot->msg) ? msg_size(slot->msg) : queued_bytes;
    }
    uint8_t *p = store_batch_reserve(b, STORE_STATE, bytes_of(key, 8), 1 + 4 * 8 + 4 + states + 4 + 6 * ids);
    *p++ = QUEUE_STATE_VERSION;
    p = be64_put(p, q ? sendq_low(q) : 1);
    p = be64_put(p, q ? reserved : 1);
    p = be64_put(p, queued);
    p = be64_put(p, queued_bytes);
    p = be32_put(p, states);
    for (uint64_t seq = q ? sendq_low(q) : 0, end = seq + states; seq < end; seq++) {
        const struct slot *slot = ring_at(&q->win, seq);
        *p++ = is_sent_soon(slot, seq, soon) ? SLOT_SENT : slot->state;
    }
    p = be32_put(p, ids);
    pidset_write(s->rx2, p, p + 2 * (size_t)ids);
}
