/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/lease_dispatch.h"

#include "node/core/backlog/backlog.h"
#include "node/core/backlog/dead_letter.h"
#include "node/core/backlog/choose.h"
#include "node/core/backlog/job.h"
#include "node/core/backlog/job_end.h"
#include "node/core/backlog/key_order.h"
#include "node/core/backlog/lease.h"
#include "node/core/backlog/ticket.h"
#include "node/core/envelope.h"
#include "node/core/partition/message.h"
#include "node/core/session/queue_disk.h"

enum {
    RENEWAL_MS_MAX = 10000, /* for the jobs that workers hold when the strategy changes */
    /* The stored state of a queue has a byte for each job behind the oldest one that is not done. So no more
     * than SPAN_JOBS follow that one. It is taken back if it has been held for SPAN_WAIT_MS by then. */
    SPAN_JOBS = 32768,
    SPAN_WAIT_MS = 5000,
    /* Rights may change, so jobs that all consumers have declined are offered again, after ever longer
       pauses. */
    DECLINED_PAUSE_MS_MIN = 1000,
    DECLINED_PAUSE_MS_MAX = 32000,
};

/* ---- dispatching ---- */

/* Moves a QoS 2 job into the member's session. The job may be back before this returns. */
static void lease_hand_over(struct consumer *c, struct lease *l)
{
    struct group_backlog *b = c->backlog;
    const struct slot *job = lease_job(b, l);
    struct msg *msg = msg_ref(job->msg);
    struct publication p = publication_of_queued(msg, b->shard->wall_ms);
    if (l->key && consumer_gets_tickets(c) && l->seq < b->session->q->committed) {
        p.origin = ticket_of(l->seq, job_key(job), publication_hops(msg->origin));
        lease_move(c, l);
    } else {
        p.msg = msg_ref(msg);
        lease_end(b, l, JOB_END_HANDED_OVER);
    }
    job_hand_over(c, &p);
    publication_fini(b->shard, &p);
    msg_unref(msg);
}

/* Sends the job, or blocks it if its key is not ready for this consumer. */
static void lease_give(struct consumer *c, struct lease *l)
{
    struct group_backlog *b = c->backlog;
    struct shard *sh = b->shard;
    const struct slot *job = lease_job(b, l);
    const bool is_again = l->was_sent && !l->declined_n;
    const unsigned qos = job->qos == 2 && c->qos == 2 ? 2 : 1;
    if (l->key && !key_allows(l, c, qos)) {
        list_del(&l->link);
        list_push(&b->affinity.blocked, &l->link);
        l->is_blocked = true;
        return;
    }
    c->sent++;
    b->totals.redelivered += is_again;
    sh->counters.v[C_JOBS_REDELIVERED] += is_again;
    if (qos == 2) {
        lease_hand_over(c, l);
        return;
    }
    SEND(sh, &c->end, job, .job = l->seq, .envelope = envelope_of_msg(job->msg, sh->wall_ms));
    lease_hold(c, l);
}

/* Returns true if the job has expired, and is gone [MQTT-3.3.2-5]. */
static bool lease_expire(struct group_backlog *b, struct lease *l)
{
    if (!msg_is_expired(lease_job(b, l)->msg, b->shard->wall_ms))
        return false;
    lease_end(b, l, JOB_END_EXPIRED);
    return true;
}

/* A QoS 2 job with a key has to be on disk, so that it can come back to its place. */
static bool awaits_commit(const struct group_backlog *b, const struct slot *job)
{
    const struct sendq *q = b->session->q;
    return q->sent >= q->committed &&
           (job->hold || (job->qos == 2 && strategy_has_affinity(b->shard->settings->share_strategy)));
}

/* Makes a lease of the queue's next job, in no list. NULL: there is none now. A new job
 * stays in the queue until a consumer is there for it. */
static struct lease *lease_next(struct group_backlog *b)
{
    struct sendq *q = b->session->q;
    while (q && sendq_is_waiting(q) && q->sent - sendq_low(q) < SPAN_JOBS &&
           queue_fetch(b->session, q->sent)) {
        const struct slot *job = ring_at(&q->win, q->sent);
        if (!job->msg) {
            queue_skip(b->session);
            continue;
        }
        const uint32_t turn = b->turn;
        const bool is_wanted = job->state != SLOT_READY || msg_is_expired(job->msg, b->shard->wall_ms) ||
                               consumer_choose(b, job, &(struct lease){0});
        b->turn = turn;
        return is_wanted && !awaits_commit(b, job) ? lease_new(b) : NULL;
    }
    return NULL;
}

static bool is_declined_by_all(const struct group_backlog *b, const struct lease *l)
{
    for (uint32_t i = 0; l->declined_n && i < b->consumers_n; i++)
        if (!b->consumers[i]->is_retired && !lease_is_declined_by(l, b->consumers[i]))
            return false;
    return l->declined_n > 0;
}

static void parked_give(struct consumer *c)
{
    list_each_safe (at, &c->parked) {
        struct lease *l = container_of(at, struct lease, link);
        if (lease_expire(c->backlog, l))
            continue;
        if (!consumer_takes(c, l))
            return;
        lease_give(c, l);
    }
}

/* Gives the job to the consumer, or parks it there. A job with a key goes before newer parked ones. */
static void lease_offer(struct consumer *c, struct lease *l)
{
    struct list *next = &c->parked;
    if (l->key && !list_is_empty(next) && container_of(next->prev, struct lease, link)->seq > l->seq)
        for (next = next->next; container_of(next, struct lease, link)->seq < l->seq;)
            next = next->next;
    if (next->prev == &c->parked && consumer_takes(c, l))
        lease_give(c, l);
    else
        list_push(next, &l->link);
}

/* When keys may have other consumers, all parked jobs are chosen for again. */
static void parked_reassign(struct group_backlog *b)
{
    const uint64_t digest = consumers_digest(b);
    for (uint32_t i = 0; digest != b->affinity.digest && i < b->consumers_n; i++)
        leases_retry(b, &b->consumers[i]->parked);
    b->affinity.digest = digest;
}

/* Under another strategy the jobs have other keys. The waiting ones enter those in their order, as retries,
 * when the workers have finished the others. Returns false while the backlog waits for that. */
static bool keys_renew(struct group_backlog *b, enum share_strategy strategy)
{
    struct affinity *a = &b->affinity;
    for (uint32_t i = 0; i < b->consumers_n; i++)
        leases_retry(b, &b->consumers[i]->parked);
    leases_retry(b, &a->blocked);
    list_each (at, &b->retries)
        if (container_of(at, struct lease, link)->key)
            key_leave(b, container_of(at, struct lease, link));
    a->renewal_ms = a->renewal_ms ? a->renewal_ms : b->shard->now_ms + RENEWAL_MS_MAX;
    return !strategy_has_affinity(strategy) || !a->keys.n || b->shard->now_ms >= a->renewal_ms;
}

void leases_dispatch(struct group_backlog *b)
{
    const enum share_strategy strategy = b->shard->settings->share_strategy;
    const struct group_settings *set = backlog_settings(b);
    b->prefetch = set ? set->prefetch : 0;
    if (strategy != b->affinity.strategy && !keys_renew(b, strategy))
        return;
    b->affinity.strategy = (uint8_t)strategy;
    b->affinity.renewal_ms = 0;
    parked_reassign(b);
    for (uint32_t i = 0; i < b->consumers_n; i++)
        parked_give(b->consumers[i]);
    for (;;) {
        struct list *retry = list_pop(&b->retries);
        struct lease *l = retry ? container_of(retry, struct lease, link) : lease_next(b);
        if (!l)
            return;
        if (lease_expire(b, l))
            continue;
        if (is_declined_by_all(b, l)) {
            if (l->key) /* the job must not stop its key */
                key_leave(b, l);
            list_push(&b->declined, &l->link);
            continue;
        }
        const struct slot *job = lease_job(b, l);
        if (strategy_has_affinity(strategy) && !l->key)
            key_enter(b, l, key_id(strategy, msg_topic(job->msg), job_key(job)));
        struct consumer *c = consumer_choose(b, job, l);
        if (!c) {
            list_push_front(&b->retries, &l->link);
            return;
        }
        lease_offer(c, l);
    }
}

/* ---- jobs that are held too long ---- */

/* A job's time runs from when its worker can have begun it. A worker that has answered nothing in that time
 * hangs on this job: its other jobs are taken back when they are as old, and have not failed. */
static void leases_revoke(struct consumer *c, uint64_t hold_ms, uint64_t ack_timeout_ms)
{
    struct group_backlog *b = c->backlog;
    const uint64_t now_ms = b->shard->now_ms;
    list_each_safe (at, &c->leases) {
        struct lease *l = container_of(at, struct lease, link);
        if (now_ms - (c->hung_on ? l->sent_ms : l->begun_ms) < hold_ms)
            break;
        const bool has_failed = hold_ms == ack_timeout_ms && (!c->hung_on || c->hung_on == l->seq);
        if (!c->hung_on && c->answered_ms <= l->begun_ms)
            c->hung_on = l->seq;
        c->hung_until_ms = now_ms + hold_ms;
        COUNT(b->shard, JOBS_TIMED_OUT);
        if (has_failed)
            lease_fail(c, l, JOB_TIMED_OUT);
        else
            lease_retry(b, l);
    }
    if (now_ms < c->hung_until_ms)
        leases_retry(b, &c->parked);
}

/* Declined jobs make way for those that wait behind the span. */
static void declined_move_back(struct group_backlog *b)
{
    list_each_safe (at, &b->declined) {
        struct lease *l = container_of(at, struct lease, link);
        backlog_move_back(b, l->seq);
        lease_free(b, l);
    }
}

void leases_tick(struct group_backlog *b)
{
    const struct sendq *q = b->session ? b->session->q : NULL;
    if (!q || sendq_low(q) == q->next)
        return;
    const struct group_settings *set = backlog_settings(b);
    const uint64_t ack_timeout_ms = set && set->ack_timeout_ms ? set->ack_timeout_ms : UINT64_MAX;
    const bool is_held_up = q->sent - sendq_low(q) >= SPAN_JOBS && b->unheld < SPAN_JOBS / 2;
    const uint64_t hold_ms = is_held_up && ack_timeout_ms > SPAN_WAIT_MS ? SPAN_WAIT_MS : ack_timeout_ms;
    for (uint32_t i = 0; hold_ms < UINT64_MAX && i < b->consumers_n; i++)
        leases_revoke(b->consumers[i], hold_ms, ack_timeout_ms);
    moved_tick(b, hold_ms);
    if (is_held_up)
        declined_move_back(b);
    backlog_wake(b);
}

/* ---- jobs that wait outside of the queue ---- */

static void declined_look(struct group_backlog *b)
{
    const uint64_t now_ms = b->shard->now_ms;
    if (now_ms < b->declined_due_ms)
        return;
    if (list_is_empty(&b->declined) || !b->declined_pause_ms)
        b->declined_pause_ms = DECLINED_PAUSE_MS_MIN;
    else if (b->declined_pause_ms < DECLINED_PAUSE_MS_MAX)
        b->declined_pause_ms *= 2;
    b->declined_due_ms = now_ms + b->declined_pause_ms;
    leases_undecline(b);
}

void leases_look(struct group_backlog *b)
{
    bool has_idle = false;
    declined_look(b);
    if (strategy_has_affinity(b->shard->settings->share_strategy))
        return;
    for (uint32_t i = 0; i < b->consumers_n; i++)
        has_idle |= !b->consumers[i]->held && consumer_has_room(b->consumers[i]);
    for (uint32_t i = 0; has_idle && i < b->consumers_n; i++)
        leases_retry(b, &b->consumers[i]->parked);
}
