/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate.h"
#include "node/core/deliver.h"
#include "node/core/note.h"
#include "node/core/partition/state.h"
#include "node/core/publish_out.h"
#include "node/core/retain/replay_i.h"
#include "node/core/session/qos0_wait.h"
#include "node/kit/memory_budget.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Live messages behind a replay that runs. Only messages that their session would not store wait here, so no
 * publisher waits for them. */

enum { BEHIND_MS_MAX = 10000, BEHIND_SHARD_BYTES_MAX = 32 << 20 };

struct behind {
    struct list link;
    uint64_t before; /* in replay.behind_queue: the number of the queued message that comes next */
    struct msg *msg;
    struct publish_how how;
    uint8_t hold; /* as in struct publication */
    uint32_t ids[];
};

static const struct behind *behind_first(const struct list *all)
{
    return list_is_empty(all) ? NULL : container_of(all->next, struct behind, link);
}

static struct behind *behind_pop(struct list *all)
{
    struct list *l = list_pop(all);
    return l ? container_of(l, struct behind, link) : NULL;
}

static struct behind *behind_new(struct replay *r, const struct publication *p, const struct publish_how *how)
{
    struct shard *sh = r->conn->shard;
    struct behind *m = mem_alloc(sizeof *m + how->ids_n * sizeof *m->ids);
    *m = (struct behind){.msg = msg_ref(p->msg), .how = *how, .hold = p->hold};
    if (how->ids_n)
        m->how.ids = memcpy(m->ids, how->ids, how->ids_n * sizeof *m->ids);
    list_init(&m->link);
    if (!r->behind_bytes)
        r->pass_ms = sh->now_ms + BEHIND_MS_MAX;
    r->behind_acked_n += how->qos > 0;
    r->behind_bytes += msg_size(m->msg);
    sh->replays.behind_bytes += msg_size(m->msg);
    return m;
}

/* The message must be in no list. */
static void behind_free(struct replay *r, struct behind *m)
{
    r->behind_acked_n -= m->how.qos > 0;
    r->behind_bytes -= msg_size(m->msg);
    r->conn->shard->replays.behind_bytes -= msg_size(m->msg);
    msg_unref(m->msg);
    free(m);
}

/* Whether the message is due amid the queue, and nothing else has to see it first. An ordinary delivery would
 * put it behind later messages that wait for a commit. */
static bool goes_straight_out(const struct conn *c, const struct behind *m)
{
    return c && m->before && !m->hold && !c->shard->gate.asks_reach && !conn_extra(c)->qos0_wait;
}

static void behind_deliver(struct replay *r, struct behind *m)
{
    struct session *s = r->items.session;
    struct shard *sh = s->shard;
    struct publication p = publication_of_queued(m->msg, sh->wall_ms);
    p.msg = msg_ref(m->msg);
    p.hold = m->hold;
    if (msg_is_expired(m->msg, sh->wall_ms)) { /* [MQTT-3.3.2-5] */
        COUNT(sh, DROPPED_EXPIRED);
        note_drop_queued(s, m->msg, JOURNAL_EXPIRED);
    } else if (!sh->gate.acl || gate_lets_reach(sh, s, p.m.topic)) { /* the rules may have changed */
        if (goes_straight_out(s->conn, m))
            conn_publish(sh, s->conn, &p, &m->how);
        else
            deliver_kept(sh, &p, s, &m->how);
    }
    publication_fini(sh, &p);
    behind_free(r, m);
}

/* ---- QoS 0 behind the queue ----------------------------------------------------------------------- */

bool replay_has_queued(const struct replay *r)
{
    const struct sendq *q = r->items.session->q;
    return q && q->sent < r->queued_end;
}

void replay_on_queued(struct replay *r, struct bytes topic)
{
    const struct session *s = r->items.session;
    if (!s->q || !sendq_is_waiting(s->q))
        return;
    r->queued_end = s->q->next;
    uidset_add(&r->queued_topics, replay_topic_hash(s->shard, topic));
}

/* QoS 0 does not go through the queue, and so would overtake the messages in it. */
static bool waits_for_queue(const struct replay *r, struct bytes topic, const struct publish_how *how)
{
    const struct session *s = r->items.session;
    if (how->qos || !r->has_delivered || !s->q || !sendq_is_waiting(s->q))
        return false;
    /* A message that waits for a plugin's check joins the queue at its end, so it must do that in its turn.
     */
    const bool is_checked = s->shard->gate.asks_reach && !r->conn->is_delegated;
    return (!r->is_overtaken && !is_checked) ||
           uidset_has(&r->queued_topics, replay_topic_hash(s->shard, topic));
}

void replay_on_queue_step(struct conn *c)
{
    struct replay *r = c->replay;
    const bool has_queued = replay_has_queued(r);
    const uint64_t sent =
        c->session->q && (has_queued || !r->is_overtaken) ? c->session->q->sent : UINT64_MAX;
    for (const struct behind *m; (m = behind_first(&r->behind_queue)) && m->before <= sent;)
        behind_deliver(r, behind_pop(&r->behind_queue));
    if (!has_queued && r->queued_topics.now)
        uidset_fini(&r->queued_topics);
}

/* Delivers a message that is in no list, or lets it wait for the queue. */
static void behind_forward(struct replay *r, struct behind *m)
{
    if (!waits_for_queue(r, msg_topic(m->msg), &m->how)) {
        behind_deliver(r, m);
        return;
    }
    m->before = m->before ? m->before : r->items.session->q->next;
    list_push(&r->behind_queue, &m->link);
}

/* QoS 0 messages that may not overtake have the bound of the out buffer. The newest values stay. */
static void behind_queue_trim(struct replay *r)
{
    struct session *s = r->items.session;
    const uint64_t bytes_max = s->shard->replays.behind_bytes > memory_budget(BEHIND_SHARD_BYTES_MAX)
                                   ? OUT_FLOOR
                                   : r->conn->settings->outbuf_bytes_max;
    while (r->behind_bytes > bytes_max && r->behind_queue.next != r->behind_queue.prev) {
        struct behind *m = behind_pop(&r->behind_queue);
        COUNT(s->shard, DROPPED_SLOW_READER);
        note_drop_queued(s, m->msg, JOURNAL_SLOW_READER);
        s->dropped++;
        behind_free(r, m);
    }
}

/* ---- behind the messages in the store ------------------------------------------------------------- */

void replay_behind_release(struct replay *r)
{
    for (struct behind *m; (m = behind_pop(&r->behind_store));)
        behind_forward(r, m);
}

void replay_overtake(struct replay *r)
{
    if (r->is_overtaken)
        return;
    COUNT(r->conn->shard, RETAINED_OVERTAKEN);
    r->is_overtaken = true;
    list_splice(&r->behind_queue, &r->behind_store); /* all are looked at again, the oldest first */
    list_splice(&r->behind_store, &r->behind_queue);
    replay_behind_release(r);
}

/* What waits has to fit into the out buffer and the queue when it is released. */
static bool behind_has_room(const struct replay *r, const struct publication *p,
                            const struct publish_how *how)
{
    struct session *s = r->items.session;
    const uint64_t bytes = r->behind_bytes + deliver_queued_size(p);
    return bytes <= r->conn->settings->outbuf_bytes_max / 2 &&
           s->shard->replays.behind_bytes < memory_budget(BEHIND_SHARD_BYTES_MAX) &&
           !(s->partition && session_partition(s)->handover.stage >= HANDOVER_RESIGNING) &&
           (!(how->qos || r->behind_acked_n) || replay_queue_takes(s, r->behind_acked_n + 1, bytes));
}

static bool waits_for_store(const struct replay *r)
{
    return r->items.n && r->is_started && !r->is_overtaken;
}

bool replay_behind_add(struct replay *r, struct publication *p, const struct publish_how *how)
{
    struct session *s = r->items.session;
    replay_on_queue_step(r->conn);
    if (waits_for_store(r) && how->qos && session_is_persistent(s) && !replay_flush(r))
        replay_overtake(r);
    if (!waits_for_store(r))
        replay_behind_release(r);
    if (!waits_for_store(r) && !waits_for_queue(r, p->m.topic, how))
        return false;
    if (!publication_msg(s->shard, p) || !behind_has_room(r, p, how))
        replay_overtake(r);
    if (waits_for_store(r)) {
        list_push(&r->behind_store, &behind_new(r, p, how)->link);
    } else if (p->msg && waits_for_queue(r, p->m.topic, how)) {
        behind_forward(r, behind_new(r, p, how));
        behind_queue_trim(r);
    } else {
        return false;
    }
    p->receivers++;
    return true;
}

void replay_behind_end(struct replay *r)
{
    list_splice(&r->behind_queue, &r->behind_store);
    for (struct behind *m; (m = behind_pop(&r->behind_queue));)
        behind_deliver(r, m);
}

void replays_on_handover(const struct partition *p)
{
    list_each (l, &p->shard->replays.connected) {
        struct replay *r = container_of(l, struct replay, connected_link);
        if (r->behind_bytes && session_partition(r->items.session) == p)
            replay_overtake(r);
    }
}
