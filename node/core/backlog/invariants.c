/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/invariants.h"

#include "node/core/backlog/key_order.h"
#include "node/core/backlog/lease.h"
#include "node/core/session/session.h"
#include "node/kit/sendq.h"
#include "proto/base/check.h"

/* A lease's place decides which list has it. */
enum lease_place { LEASES_WAITING, LEASES_BLOCKED, LEASES_HELD, LEASES_MOVED };

struct lease_sums {
    uint64_t unheld, unheld_bytes;
    uint64_t with_message; /* all but the moved ones */
};

static void lease_key_check(const struct lease *l, bool is_waiting)
{
    const struct key_jobs *k = l->key;
    struct list *next = l->key_link.next;
    CHECK(list_is_empty(&l->key_link) == !is_waiting);
    if (is_waiting) /* the jobs of a key wait in their order */
        CHECK(next == &k->waiting || container_of(next, struct lease, key_link)->seq > l->seq);
    else /* one consumer at a time has the jobs of a key, all with one QoS */
        CHECK(k->held && k->has_moved == l->is_moved && (!l->holder || k->holder == l->holder->number));
    /* Nothing would unblock the oldest job of a key that nobody holds. */
    CHECK(!l->is_blocked || k->held || k->waiting.next != &l->key_link);
}

/* Returns the length of the list. */
static uint32_t lease_list_check(const struct group_backlog *b, const struct list *leases,
                                 enum lease_place place, const struct consumer *holder,
                                 struct lease_sums *sums)
{
    const bool is_waiting = place == LEASES_WAITING || place == LEASES_BLOCKED;
    uint32_t n = 0;
    list_each (at, leases) {
        const struct lease *l = container_of(at, struct lease, link);
        CHECK(l->holder == holder);
        CHECK(l->is_blocked == (place == LEASES_BLOCKED) && l->is_moved == (place == LEASES_MOVED));
        CHECK(b->session && l->seq >= sendq_low(b->session->q) && l->seq < b->session->q->sent);
        const struct slot *job = lease_job(b, l);
        CHECK(l->is_moved ? job->state == SLOT_RELEASED && !job->msg : job->state == SLOT_SENT && job->msg);
        CHECK(l->key || (!l->is_blocked && !l->is_moved));
        if (l->key)
            lease_key_check(l, is_waiting);
        sums->unheld += is_waiting;
        sums->unheld_bytes += is_waiting ? l->bytes : 0;
        sums->with_message += !l->is_moved;
        n++;
    }
    return n;
}

/* Returns how many jobs have left the queue, and have not ended. */
static uint64_t jobs_out_count(const struct sendq *q)
{
    uint64_t n = 0;
    for (uint64_t seq = q ? sendq_low(q) : 0; q && seq < q->sent; seq++)
        n += ring_at(&q->win, seq)->msg != NULL;
    return n;
}

void backlog_check(const struct group_backlog *b)
{
    struct lease_sums sums = {0};
    for (uint32_t i = 0; i < b->consumers_n; i++) {
        const struct consumer *c = b->consumers[i];
        CHECK(c->backlog == b && (i == 0 || b->consumers[i - 1]->rank <= c->rank));
        const uint32_t held = lease_list_check(b, &c->leases, LEASES_HELD, c, &sums);
        const uint32_t parked = lease_list_check(b, &c->parked, LEASES_WAITING, NULL, &sums);
        lease_list_check(b, &c->moved, LEASES_MOVED, c, &sums);
        CHECK(c->held == held);
        CHECK(!c->is_retired || !parked); /* a retired consumer would never take them */
    }
    lease_list_check(b, &b->retries, LEASES_WAITING, NULL, &sums);
    lease_list_check(b, &b->declined, LEASES_WAITING, NULL, &sums);
    lease_list_check(b, &b->affinity.blocked, LEASES_BLOCKED, NULL, &sums);
    lease_list_check(b, &b->affinity.away, LEASES_MOVED, NULL, &sums);
    list_each (at, &b->retries) /* retries go out in the order of their jobs */
        CHECK(at->next == &b->retries ||
              container_of(at, struct lease, link)->seq < container_of(at->next, struct lease, link)->seq);
    CHECK(b->unheld == sums.unheld && b->unheld_bytes == sums.unheld_bytes);
    /* A job without a lease would never go out again. */
    CHECK(sums.with_message == jobs_out_count(b->session ? b->session->q : NULL));
}
