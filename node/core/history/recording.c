/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/recording.h"

#include "node/core/clock/own_time.h"
#include "node/core/history/state.h"
#include "node/core/note.h"
#include "node/core/partition/state.h"
#include "node/core/publication.h"
#include "node/core/session/persist.h"
#include "node/core/session/queue_chunk.h"

/* The limits for unstored messages that nobody waits for. With a tick and the commit itself, they are stored
 * within a second. */
enum { FLUSH_MS = 800, FLUSH_BYTES = 256 << 10, UNSTORED_BYTES_MAX = 8 << 20 };

uint64_t history_clock(const struct shard *sh)
{
    return own_time_clock(sh) * 1000;
}

/* Readers search by time, so a message that is older than the last one is copied with that one's time. */
static struct msg *msg_in_order(const struct history *h, struct msg *m)
{
    if (m->created_ms >= h->newest_ms)
        return msg_ref(m);
    const struct message_in view = msg_view(m, h->newest_ms);
    return msg_new(&view, h->newest_ms, 0);
}

/* NULL: there is no memory. */
static struct slot *append(struct history *h, struct msg *m, uint64_t position)
{
    m = m ? msg_in_order(h, m) : NULL;
    if (!m)
        return NULL;
    h->newest = position > h->newest ? position : h->newest + 1;
    h->newest_ms = m->created_ms;
    h->unstored_bytes += msg_size(m);
    struct slot *slot = sendq_push(h->session->q, 0);
    slot->msg = m;
    slot->qos = 1; /* a queue stores no slot with QoS 0; the message keeps its own */
    slot_position_set(slot, h->newest);
    sendq_count_in(h->session->q, m);
    return slot;
}

static void commit_request(struct history *h)
{
    h->flush_ms = 0;
    persist_touch_queue(h->session);
    session_await_store(h->session, NULL);
}

/* The session joins the next batch, but does not ask for one. */
static void commit_defer(struct history *h)
{
    struct session *s = h->session;
    if (!list_is_empty(&s->dirty_link))
        return;
    h->flush_ms = s->shard->now_ms + FLUSH_MS;
    list_push(&session_persist(s)->sessions_deferred, &s->dirty_link);
    s->is_deferred = 1;
}

void history_flush(struct history *h)
{
    if (h->session->q->sealed < h->session->q->next)
        commit_request(h);
    h->flush_ms = 0;
}

void history_record(struct session *s, struct publication *p, unsigned qos)
{
    struct shard *sh = s->shard;
    struct history *h = history_of(s);
    struct partition *home = session_partition(s);
    const bool is_awaited = qos && p->m.qos;
    const bool has_space =
        is_awaited || (h->unstored_bytes < UNSTORED_BYTES_MAX && (!home || home->has_room));
    struct slot *slot = has_space ? append(h, publication_msg(sh, p), history_clock(sh)) : NULL;
    if (!slot) {
        COUNT(sh, DROPPED_HISTORY);
        note_drop(s, p, JOURNAL_QUEUE_FULL);
        p->refused++;
        return;
    }
    COUNT(sh, HISTORY_RECORDED);
    p->receivers++;
    if (home && !p->m.qos) /* deliver_to_partition() counts the others */
        home->queued_bytes += msg_size(slot->msg);
    if (is_awaited) {
        slot->handoff = p->handoff & 1;
        slot->pending = publication_wait(p);
    }
    if (is_awaited || h->unstored_bytes >= FLUSH_BYTES || sh->persist.is_stopping)
        commit_request(h);
    else
        commit_defer(h);
}

void history_import(struct session *s, const struct chunk_entry *e)
{
    if (!append(history_of(s), e->msg, e->ids.n == sizeof(uint64_t) ? be64_get(e->ids.p) : 0))
        COUNT(s->shard, DROPPED_HISTORY);
}

void history_on_stored(struct session *s, uint64_t seq_end)
{
    struct history *h = history_of(s);
    const struct ring *tail = &s->q->tail;
    h->unstored_bytes = 0;
    for (uint64_t seq = tail->first; seq < tail->end; seq++) {
        const struct slot *slot = ring_at(tail, seq);
        if (slot->msg && seq < seq_end)
            h->committed = slot_position(slot);
        else if (slot->msg)
            h->unstored_bytes += msg_size(slot->msg);
    }
    s->shard->histories->reads.is_pass_due = true;
}
