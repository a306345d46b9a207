/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/lease.h"

#include <stdlib.h>

#include "node/core/backlog/backlog_base.h"
#include "node/core/backlog/job_end.h"
#include "node/core/backlog/key_order.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

struct lease *lease_new(struct group_backlog *b)
{
    struct sendq *q = b->session->q;
    struct slot *job = ring_at(&q->win, q->sent);
    struct lease *l = mem_alloc(sizeof *l);
    *l = (struct lease){
        .seq = q->sent++, .bytes = (uint32_t)msg_size(job->msg), .was_sent = job->state != SLOT_READY};
    list_init(&l->link);
    if (!l->was_sent)
        sendq_count_out(q, job);
    job->state = SLOT_SENT;
    q->inflight++;
    b->unheld++;
    b->unheld_bytes += l->bytes;
    return l;
}

struct slot *lease_job(const struct group_backlog *b, const struct lease *l)
{
    return ring_at(&b->session->q->win, l->seq);
}

struct lease *lease_find_in(const struct list *leases, uint64_t seq)
{
    list_each (l, leases)
        if (container_of(l, struct lease, link)->seq == seq)
            return container_of(l, struct lease, link);
    return NULL;
}

struct lease *lease_find(const struct group_backlog *b, uint64_t seq)
{
    struct lease *l = NULL;
    for (uint32_t i = 0; !l && i < b->consumers_n; i++) {
        l = lease_find_in(&b->consumers[i]->leases, seq);
        l = l ? l : lease_find_in(&b->consumers[i]->parked, seq);
    }
    l = l ? l : lease_find_in(&b->retries, seq);
    l = l ? l : lease_find_in(&b->affinity.blocked, seq);
    return l ? l : lease_find_in(&b->declined, seq);
}

/* ---- holders ---- */

static void unheld_remove(struct group_backlog *b, const struct lease *l)
{
    CHECK(b->unheld && b->unheld_bytes >= l->bytes);
    b->unheld--;
    b->unheld_bytes -= l->bytes;
}

void lease_assign(struct consumer *c, struct lease *l, struct list *to)
{
    struct group_backlog *b = c->backlog;
    CHECK(!l->holder && !l->is_blocked); /* a job has one holder at a time */
    l->holder = c;
    l->sent_ms = b->shard->now_ms;
    list_del(&l->link);
    list_push(to, &l->link);
    unheld_remove(b, l);
    if (l->key)
        key_hold(b, l);
}

void lease_hold(struct consumer *c, struct lease *l)
{
    struct lease *oldest = lease_first(&c->leases);
    CHECK(!oldest || (!oldest->is_suspect && !l->is_suspect)); /* a suspect goes out alone */
    if (oldest)
        oldest->is_alone = false;
    lease_assign(c, l, &c->leases);
    l->was_sent = true;
    l->is_alone = !oldest;
    l->begun_ms = oldest ? 0 : l->sent_ms;
    c->held++;
    c->held_bytes += l->bytes;
    c->backlog->shard->groups->held_bytes += l->bytes;
}

/* Takes the lease out of its list, and from its holder. The holder's oldest job counts as begun. */
static void lease_unlink(struct group_backlog *b, struct lease *l)
{
    struct consumer *c = l->holder;
    const bool was_moved = l->is_moved;
    list_del(&l->link);
    l->is_blocked = l->is_moved = false;
    if (!c && !was_moved)
        return;
    l->holder = NULL;
    b->unheld++;
    b->unheld_bytes += l->bytes;
    if (l->key)
        key_release(b, l);
    if (was_moved)
        return;
    c->held--;
    c->held_bytes -= l->bytes;
    b->shard->groups->held_bytes -= l->bytes;
    struct lease *oldest = lease_first(&c->leases);
    CHECK(!c->held == !oldest);
    if (oldest && !oldest->begun_ms)
        oldest->begun_ms = b->shard->now_ms;
}

/* ---- retries, which are in the order of their jobs ---- */

/* Searches the place from `near` on, which is a retry or the head of the list. */
static void retry_insert(struct group_backlog *b, struct lease *l, struct list *near)
{
    struct list *head = &b->retries, *before = near;
    while (before != head && container_of(before, struct lease, link)->seq > l->seq)
        before = before->prev;
    while (before->next != head && container_of(before->next, struct lease, link)->seq < l->seq)
        before = before->next;
    list_push_front(before, &l->link);
    backlog_wake(b);
}

void lease_retry(struct group_backlog *b, struct lease *l)
{
    lease_unlink(b, l);
    retry_insert(b, l, &b->retries);
}

void leases_retry(struct group_backlog *b, struct list *leases)
{
    struct list *near = &b->retries;
    for (struct lease *l; (l = lease_first(leases)); near = &l->link) {
        lease_unlink(b, l);
        retry_insert(b, l, near);
    }
}

/* ---- declined jobs ---- */

/* The consumers that have left are forgotten, so that the set does not grow with reconnects. */
void lease_decline(struct group_backlog *b, struct lease *l)
{
    uint32_t *all = mem_alloc((l->declined_n + 1) * sizeof *all), n = 0;
    for (uint32_t i = 0; i < b->consumers_n; i++)
        if (b->consumers[i] == l->holder || lease_is_declined_by(l, b->consumers[i]))
            all[n++] = b->consumers[i]->number;
    free(l->declined_by);
    l->declined_by = all;
    l->declined_n = n;
    lease_retry(b, l);
}

void leases_undecline(struct group_backlog *b)
{
    list_each (l, &b->declined)
        container_of(l, struct lease, link)->declined_n = 0;
    leases_retry(b, &b->declined);
}

/* ---- ends ---- */

void lease_free(struct group_backlog *b, struct lease *l)
{
    lease_unlink(b, l);
    if (l->key)
        key_leave(b, l);
    unheld_remove(b, l);
    free(l->declined_by);
    free(l);
}

void lease_end(struct group_backlog *b, struct lease *l, enum job_end why)
{
    job_end(b, l->seq, why);
    lease_free(b, l);
}

static void lease_list_free(struct group_backlog *b, struct list *leases)
{
    for (struct list *l; (l = list_pop(leases));)
        lease_free(b, container_of(l, struct lease, link));
}

void leases_free(struct group_backlog *b)
{
    lease_list_free(b, &b->affinity.blocked); /* first, because they may go to the retries */
    lease_list_free(b, &b->affinity.away);
    lease_list_free(b, &b->retries);
    lease_list_free(b, &b->declined);
    for (uint32_t i = 0; i < b->consumers_n; i++) {
        lease_list_free(b, &b->consumers[i]->leases);
        lease_list_free(b, &b->consumers[i]->moved);
        lease_list_free(b, &b->consumers[i]->parked);
    }
    CHECK(!b->unheld && !b->unheld_bytes && !b->affinity.keys.n); /* each lease was in one of these lists */
}
