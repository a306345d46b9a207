/* SPDX-License-Identifier: Apache-2.0 */
/* The walks of queue_memory_tick(): one wakes the queues that wait for memory, and one frees memory. */
#include "node/core/memory/queue_memory.h"

#include "node/core/deliver.h"
#include "node/core/note.h"
#include "node/core/queue/long_queue.h"

enum { RECLAIM_VISITS_A_TICK = 1000, WAKE_VISITS_A_TICK = 10000 };

/* Moves a walk to its next slot. Returns the session there if that has a queue, or else NULL. */
static struct session *memory_walk_next(struct shard *sh, uint32_t *at)
{
    *at = *at + 1 < sh->session_slots.n ? *at + 1 : 0;
    struct session *s = *at < sh->session_slots.n ? slotmap_at(&sh->session_slots, *at) : NULL;
    return s && s->q ? s : NULL;
}

/* The walk stops at a queue that could send nothing, and goes on behind it. So all queues get their turn. */
static void waiting_queues_wake(struct shard *sh)
{
    struct memory_walks *w = &sh->memory_walks;
    for (unsigned i = 0; i < WAKE_VISITS_A_TICK && w->wake_laps; i++) {
        struct session *s = memory_walk_next(sh, &w->wake_at);
        w->wake_laps -= !w->wake_at;
        if (!s || !s->q->awaits_memory)
            continue;
        s->q->awaits_memory = false;
        if (!s->conn)
            continue;
        struct conn *c = s->conn;
        const uint64_t packets = c->send_packets;
        conn_on_writable(c);
        if (c->state == CONN_OPEN && c->send_packets == packets && s->q->awaits_memory)
            return;
    }
}

static void stuck_client_close(struct session *s)
{
    struct shard *sh = s->shard;
    const struct sendq *q = s->q;
    if (!memory_has_reached(sh, MEMORY_LOW) || sh->now_ms >= sh->node->memory.alarm_until_ms ||
        q->queued_bytes <= memory_share(sh) / 2 || !queue_is_stuck(s))
        return;
    for (uint64_t seq = q->sent; seq < q->win.end; seq++) {
        const struct slot *slot = ring_at(&q->win, seq);
        if (!slot->msg || slot->is_job) /* a job goes back to its group */
            continue;
        COUNT(sh, DROPPED_OVERLOAD);
        note_drop_queued(s, slot->msg, JOURNAL_OVERLOAD);
    }
    conn_close(s->conn, RC_QUOTA_EXCEEDED, "The client takes no messages, and the node needs their memory",
               CONN_END_TRANSPORT);
}

void queue_memory_tick(struct shard *sh)
{
    if (memory_has_reached(sh, MEMORY_FULL))
        memory_alarm_raise(sh);
    waiting_queues_wake(sh);
    if (!memory_has_reached(sh, MEMORY_HALF))
        return;
    for (uint32_t i = 0; i < RECLAIM_VISITS_A_TICK && i < sh->session_slots.n; i++) {
        struct session *s = memory_walk_next(sh, &sh->memory_walks.reclaim_at);
        if (s && session_is_persistent(s))
            queue_unload(s, s->conn ? s->q->sent + 1 : sendq_low(s->q), s->q->committed);
        else if (s && s->conn)
            stuck_client_close(s);
    }
}
