/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/lease.h"

#include <stdlib.h>

#include "node/core/backlog/backlog.h"
#include "node/core/backlog/choose.h"
#include "node/core/backlog/dead_letter.h"
#include "node/core/backlog/job.h"
#include "node/core/envelope.h"
#include "node/core/note.h"
#include "node/core/publication.h"
#include "node/core/publish_out.h"
#include "node/core/session/queue_disk.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/rpc/publish_entry.h"

/* The stored state of a queue has a byte for each job behind the oldest one that is not done. So no more than
 * SPAN_JOBS follow that one. It is taken back if it has been held for SPAN_WAIT_MS by then. */
enum { SPAN_JOBS = 32768, SPAN_WAIT_MS = 5000 };

static struct lease *lease_first(const struct list *leases)
{
    return list_is_empty(leases) ? NULL : container_of(leases->next, struct lease, link);
}

/* Takes the first lease out of its list; NULL: there is none. */
static struct lease *lease_pop(struct list *leases)
{
    struct list *l = list_pop(leases);
    return l ? container_of(l, struct lease, link) : NULL;
}

static struct lease *lease_find(const struct list *leases, uint64_t seq)
{
    list_each (l, leases)
        if (container_of(l, struct lease, link)->seq == seq)
            return container_of(l, struct lease, link);
    return NULL;
}

static struct slot *job_of(const struct group_backlog *b, const struct lease *l)
{
    return ring_at(&b->session->q->win, l->seq);
}

static void lease_end(struct group_backlog *b, struct lease *l)
{
    session_acked(b->session, l->seq);
    list_del(&l->link);
    free(l);
}

static void leases_free(struct list *leases)
{
    list_each_safe (l, leases)
        free(container_of(l, struct lease, link));
    list_init(leases);
}

static void leases_drop(struct group_backlog *b)
{
    leases_free(&b->retries);
    for (uint32_t i = 0; i < b->consumers_n; i++) {
        leases_free(&b->consumers[i]->leases);
        leases_free(&b->consumers[i]->parked);
    }
}

/* Puts the lease among the retries, which are in the order of their jobs. */
static void lease_retry(struct group_backlog *b, struct lease *l)
{
    list_del(&l->link);
    struct list *before = b->retries.prev;
    while (before != &b->retries && container_of(before, struct lease, link)->seq > l->seq)
        before = before->prev;
    list_push_front(before, &l->link);
    backlog_wake(b);
}

static void leases_retry(struct group_backlog *b, struct list *leases)
{
    for (struct lease *l; (l = lease_first(leases));)
        lease_retry(b, l);
}

/* ---- dispatching ---- */

static void job_send(struct consumer *c, const struct lease *l, const struct slot *job)
{
    struct shard *sh = c->backlog->shard;
    SEND(sh, &c->end, job, .job = l->seq, .envelope = envelope_of_msg(job->msg, sh->wall_ms));
}

static void lease_give(struct consumer *c, struct lease *l)
{
    struct group_backlog *b = c->backlog;
    const struct slot *job = job_of(b, l);
    c->sent++;
    b->shard->counters.v[C_JOBS_REDELIVERED] += l->attempts > 0;
    if (job->qos == 2 && c->qos == 2) {
        struct publication p = publication_of_msg(job->msg, b->shard->wall_ms);
        job_hand_over(c, &p);
        publication_fini(b->shard, &p);
        lease_end(b, l);
        return;
    }
    job_send(c, l, job);
    l->attempts++;
    l->since_ms = b->shard->now_ms;
    list_del(&l->link);
    list_push(&c->leases, &l->link);
}

/* Returns true if the job has expired or has had all its attempts, and is gone. */
static bool lease_give_up(struct group_backlog *b, struct lease *l)
{
    struct shard *sh = b->shard;
    struct msg *msg = job_of(b, l)->msg;
    const struct group_settings *set =
        l->attempts ? group_settings_find(sh->settings, backlog_name(b).group) : NULL;
    if (msg_is_expired(msg, sh->wall_ms)) { /* [MQTT-3.3.2-5] */
        COUNT(sh, DROPPED_EXPIRED);
        note_drop_queued(b->session, msg, JOURNAL_EXPIRED);
    } else if (set && set->attempts_max && l->attempts >= set->attempts_max) {
        dead_letter_publish(b, msg, set, l->attempts);
    } else {
        return false;
    }
    lease_end(b, l);
    return true;
}

/* Makes a lease of the queue's next job, in no list. NULL: there is none now. A new job
 * stays in the queue until a consumer is there for it. */
static struct lease *lease_next(struct group_backlog *b)
{
    struct sendq *q = b->session->q;
    while (q && sendq_is_waiting(q) && q->sent - sendq_low(q) < SPAN_JOBS &&
           queue_fetch(b->session, q->sent)) {
        struct slot *job = ring_at(&q->win, q->sent);
        if (!job->msg) {
            sendq_done(q, q->sent++);
            continue;
        }
        const bool is_new = job->state == SLOT_READY;
        const uint32_t turn = b->turn;
        const bool is_wanted =
            !is_new || msg_is_expired(job->msg, b->shard->wall_ms) || consumer_choose(b, job, 0);
        b->turn = turn;
        if (!is_wanted || (job->hold && q->sent >= q->committed))
            return NULL;
        if (is_new)
            sendq_count_out(q, job);
        job->state = SLOT_SENT;
        q->inflight++;
        struct lease *l = mem_alloc(sizeof *l);
        *l = (struct lease){.seq = q->sent++};
        list_init(&l->link);
        return l;
    }
    return NULL;
}

void leases_dispatch(struct group_backlog *b)
{
    struct lease *l;
    for (uint32_t i = 0; i < b->consumers_n; i++)
        while (consumer_has_room(b->consumers[i]) && (l = lease_pop(&b->consumers[i]->parked)))
            lease_give(b->consumers[i], l);
    while ((l = lease_pop(&b->retries)) || (l = lease_next(b))) {
        if (lease_give_up(b, l))
            continue;
        struct consumer *c = consumer_choose(b, job_of(b, l), l->attempts);
        if (!c) {
            list_push_front(&b->retries, &l->link);
            return;
        }
        if (consumer_has_room(c)) {
            lease_give(c, l);
            continue;
        }
        list_push(&c->parked, &l->link);
    }
}

/* ---- jobs that are held too long ---- */

static void leases_revoke(struct consumer *c, uint64_t hold_ms)
{
    const uint64_t now_ms = c->backlog->shard->now_ms;
    for (struct lease *l; (l = lease_first(&c->leases)) && now_ms - l->since_ms >= hold_ms;) {
        COUNT(c->backlog->shard, JOBS_TIMED_OUT);
        c->hung_until_ms = now_ms + hold_ms;
        lease_retry(c->backlog, l);
    }
    if (now_ms < c->hung_until_ms)
        leases_retry(c->backlog, &c->parked);
}

void leases_tick(struct group_backlog *b)
{
    const struct sendq *q = b->session ? b->session->q : NULL;
    if (!q || sendq_low(q) == q->next)
        return;
    const struct group_settings *set = group_settings_find(b->shard->settings, backlog_name(b).group);
    uint64_t hold_ms = set && set->ack_timeout_ms ? set->ack_timeout_ms : UINT64_MAX;
    if (q->sent - sendq_low(q) >= SPAN_JOBS && hold_ms > SPAN_WAIT_MS)
        hold_ms = SPAN_WAIT_MS;
    for (uint32_t i = 0; hold_ms < UINT64_MAX && i < b->consumers_n; i++)
        leases_revoke(b->consumers[i], hold_ms);
    backlog_wake(b);
}

/* ---- consumers ---- */

static void consumer_add(struct group_backlog *b, struct consumer *c)
{
    uint32_t at = b->consumers_n;
    b->consumers = mem_room(b->consumers, b->consumers_n++, &b->consumers_cap, sizeof(struct consumer *));
    for (; at > 0 && b->consumers[at - 1]->rank > c->rank; at--)
        b->consumers[at] = b->consumers[at - 1];
    b->consumers[at] = c;
    c->backlog = b;
}

static void consumer_free(struct consumer *c)
{
    struct group_backlog *b = c->backlog;
    uint32_t at = --b->consumers_n;
    for (struct consumer *moved = b->consumers[at], *next; moved != c; moved = next) {
        next = b->consumers[--at];
        b->consumers[at] = moved;
    }
    leases_retry(b, &c->leases);
    leases_retry(b, &c->parked);
    endpoint_close(&b->shard->groups->consumers, &c->end);
    free(c);
}

void consumers_free(struct group_backlog *b)
{
    leases_drop(b);
    while (b->consumers_n)
        consumer_free(b->consumers[b->consumers_n - 1]);
    free(b->consumers);
    b->consumers = NULL;
    b->consumers_cap = 0;
}

void consumers_reset(struct group_backlog *b)
{
    for (uint32_t i = 0; i < b->consumers_n; i++)
        SEND(b->shard, &b->consumers[i]->end, backlog_reset, 0);
    consumers_free(b);
}

void consumers_on_break(struct shard *sh, uint32_t peer)
{
    list_each_safe (l, &sh->groups->consumers.all) {
        struct consumer *c = container_of(l, struct consumer, end.link);
        if (c->end.peer == peer)
            consumer_free(c);
    }
}

/* False: the request is malformed, or this shard does not have the backlog. */
static bool on_join(struct shard *sh, const struct shard_message *m)
{
    const struct message_join *join = &m->join;
    const struct bytes id = join->backlog_id, client_id = join->client_id;
    struct partition *p = sh->partitions ? partition_led(sh->partitions, &join->to) : NULL;
    struct consumer c = {
        .allowed = join->allowed, .qos = join->qos, .partition = join->partition, .node = join->node};
    if ((sh->partitions && !p) || !client_id_is_backlog(id) || (p && !partition_has_id(p, id)) ||
        c.partition > sh->node->conf.partitions.count)
        return false;
    c.rank = (uint32_t)hash_bytes(client_id.p, client_id.n, 0);
    struct consumer *own = mem_dup(&c, sizeof c);
    list_init(&own->leases);
    list_init(&own->parked);
    endpoint_accept(&groups_get(sh)->consumers, &own->end, m);
    consumer_add(backlog_get(sh, p, id), own);
    backlog_wake(own->backlog);
    return true;
}

/* A job that was taken back from its worker is done all the same when that one acknowledges it. */
static struct lease *lease_find_anywhere(const struct group_backlog *b, uint64_t seq)
{
    struct lease *l = lease_find(&b->retries, seq);
    for (uint32_t i = 0; !l && i < b->consumers_n; i++) {
        l = lease_find(&b->consumers[i]->leases, seq);
        l = l ? l : lease_find(&b->consumers[i]->parked, seq);
    }
    return l;
}

static void on_done(struct consumer *c, const struct message_job_done *m)
{
    struct group_backlog *b = c->backlog;
    struct lease *l = m->job ? lease_find(&c->leases, m->job) : NULL;
    c->allowed = m->allowed;
    if (m->result == JOB_RETURNED && l) {
        l->attempts--;
        lease_retry(b, l);
    } else if (m->result == JOB_DONE && m->job) {
        c->hung_until_ms = 0;
        l = l ? l : lease_find_anywhere(b, m->job);
        if (l)
            lease_end(b, l);
    }
    backlog_wake(b);
}

void consumer_on_message(struct shard *sh, const struct shard_message *m)
{
    struct endpoint *end = endpoint_find(&groups_get(sh)->consumers, m);
    struct consumer *c = end ? container_of(end, struct consumer, end) : NULL;
    if (!c) {
        if (m->kind != MESSAGE_LEAVE && (m->kind != MESSAGE_JOIN || !on_join(sh, m)))
            REPLY(sh, m, backlog_reset, 0);
    } else if (m->kind == MESSAGE_JOB_DONE) {
        on_done(c, &m->job_done);
    } else if (m->kind == MESSAGE_LEAVE && m->leave.finishes_jobs) {
        c->is_retired = true;
        leases_retry(c->backlog, &c->parked);
    } else if (m->kind == MESSAGE_LEAVE) {
        consumer_free(c);
    }
}
