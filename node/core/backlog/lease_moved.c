/* SPDX-License-Identifier: Apache-2.0 */
/* The leases of QoS 2 jobs with a key that have moved into a member's session. Such a job has ended for the
 * backlog, but its lease holds the key until the worker has finished it. Its slot is SLOT_RELEASED meanwhile,
 * which keeps its chunk on disk: so a job that the member gives back takes its old place again. */
#include "node/core/backlog/backlog_base.h"
#include "node/core/backlog/job_end.h"
#include "node/core/backlog/lease.h"
#include "node/core/backlog/ticket.h"
#include "node/core/publication.h"
#include "node/core/publish_out.h"
#include "node/core/session/persist.h"
#include "node/core/session/queue_disk.h"
#include "proto/base/check.h"

enum {
    /* The keys of a worker that has left wait so long for it to return and finish its jobs. */
    AWAY_MS_MAX = 10000,
    /* Jobs that were on their way to such a worker are back by then. */
    AWAY_MS_MIN = 2000,
};

void lease_move(struct consumer *c, struct lease *l)
{
    struct group_backlog *b = c->backlog;
    struct slot *job = lease_job(b, l);
    CHECK(job->state == SLOT_SENT && l->seq < b->session->q->committed); /* only then can it come back */
    slot_clear(job);
    job->state = SLOT_RELEASED;
    b->session->q->inflight--;
    persist_touch(b->session);
    jobs_count_end(b, JOB_END_HANDED_OVER, 1);
    l->is_moved = true;
    l->rank = c->rank;
    lease_assign(c, l, &c->moved);
}

static void moved_end(struct group_backlog *b, struct lease *l)
{
    CHECK(l->is_moved && lease_job(b, l)->state == SLOT_RELEASED); /* the job has not come back */
    b->session->q->inflight++;
    session_acked(b->session, l->seq);
    lease_free(b, l);
}

static struct lease *moved_find_in(const struct list *leases, uint64_t number)
{
    list_each (l, leases)
        if (container_of(l, struct lease, link)->seq % TICKET_NUMBERS == number)
            return container_of(l, struct lease, link);
    return NULL;
}

void moved_on_finished(struct consumer *c, uint64_t job)
{
    struct lease *l = job ? moved_find_in(&c->moved, job - 1) : NULL;
    c->has_old_jobs &= job != 0;
    if (!l)
        return;
    const bool was_oldest = l == lease_first(&c->moved);
    moved_end(c->backlog, l);
    if (was_oldest && !list_is_empty(&c->moved))
        lease_first(&c->moved)->sent_ms = c->backlog->shard->now_ms;
}

void moved_on_leave(struct consumer *c)
{
    list_each (at, &c->moved) {
        struct lease *l = container_of(at, struct lease, link);
        l->holder = NULL;
        l->sent_ms = c->backlog->shard->now_ms;
    }
    list_splice(&c->backlog->affinity.away, &c->moved);
}

static bool has_caught_up(const struct group_backlog *b, uint32_t rank)
{
    for (uint32_t i = 0; i < b->consumers_n; i++)
        if (b->consumers[i]->rank == rank && !b->consumers[i]->has_old_jobs)
            return true;
    return false;
}

void moved_tick(struct group_backlog *b, uint64_t hold_ms)
{
    const uint64_t now_ms = b->shard->now_ms;
    for (uint32_t i = 0; i < b->consumers_n; i++)
        for (struct lease *l; (l = lease_first(&b->consumers[i]->moved)) && now_ms - l->sent_ms >= hold_ms;)
            moved_end(b, l);
    list_each_safe (at, &b->affinity.away) {
        struct lease *l = container_of(at, struct lease, link);
        const uint64_t away_ms = now_ms - l->sent_ms;
        if (away_ms >= AWAY_MS_MAX || (away_ms >= AWAY_MS_MIN && has_caught_up(b, l->rank)))
            moved_end(b, l);
    }
}

/* ---- jobs that come back ---- */

static bool lease_revive(struct group_backlog *b, struct publication *p)
{
    const uint32_t number = ticket_number(p->origin), key = ticket_key(p->origin);
    struct lease *l = moved_find_in(&b->affinity.away, number);
    for (uint32_t i = 0; !l && i < b->consumers_n; i++)
        l = moved_find_in(&b->consumers[i]->moved, number);
    if (!l || !publication_msg(b->shard, p))
        return false;
    struct slot *job = lease_job(b, l);
    job->msg = msg_ref(p->msg);
    job->state = SLOT_SENT;
    slot_ids_set(job, &key, 1);
    b->session->q->inflight++;
    if (p->origin & TICKET_DECLINED)
        lease_decline(b, l);
    else
        lease_retry(b, l);
    return true;
}

/* A new leader, or a node after its start, has the slot but no lease. The job is read from its chunk, because
 * an import or a restore may have left it out. */
static bool slot_revive(struct group_backlog *b, const struct publication *p, uint64_t seq)
{
    struct sendq *q = b->session->q;
    const uint64_t load_at = q->load_at;
    ring_at(&q->win, seq)->state = SLOT_RESEND;
    q->load_at = 0;
    queue_fetch(b->session, seq);
    q->load_at = load_at > q->load_at ? load_at : q->load_at;
    struct slot *job = ring_at(&q->win, seq);
    if (job->msg && bytes_eq(msg_topic(job->msg), p->m.topic) &&
        bytes_eq(msg_payload(job->msg), p->m.payload))
        return true;
    slot_clear(job);
    job->state = SLOT_RELEASED;
    return false;
}

bool moved_come_back(struct group_backlog *b, struct publication *p)
{
    const struct sendq *q = b->session->q;
    const uint64_t seq = sendq_low(q) + (ticket_number(p->origin) - sendq_low(q)) % TICKET_NUMBERS;
    if (seq >= q->win.end || ring_at(&q->win, seq)->state != SLOT_RELEASED ||
        !(seq < q->sent ? lease_revive(b, p) : slot_revive(b, p, seq)))
        return false;
    p->receivers++;
    persist_touch(b->session);
    session_await_store(b->session, publication_wait(p));
    backlog_wake(b);
    return true;
}
