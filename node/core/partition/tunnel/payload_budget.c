/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/payload_budget.h"

#include "node/core/clock/own_time.h"
#include "node/core/partition/tunnel/spool_ops.h"
#include "node/core/partition/tunnel/transfer.h"
#include "node/core/partition/tunnel/tunnel_out.h"
#include "node/core/partition/tunnel/tunnel_unread.h"
#include "node/core/publish_out.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"

enum {
    QOS0_COPIES_BYTES_MIN = 32 << 10, /* a client that reads may always have so much on its way */
    STALLS_A_TICK = 512,
};

struct budget_use {
    uint64_t bytes, limit;
};

static struct budget_use budget_use_of(struct shard *sh, uint32_t peer, bool of_transfers)
{
    if (!of_transfers)
        return (struct budget_use){__atomic_load_n(&sh->node->copied_bytes[peer], __ATOMIC_RELAXED),
                                   transfers_budget(sh) / 4};
    transfers_trim(sh, peer);
    return (struct budget_use){transfers_bytes(sh, peer), transfers_budget(sh)};
}

/* Credit does not say which bytes it is for. It goes to the exempt ones first, so no copy is overlooked. */
void payload_budget_on_credit(struct tunnel *t, uint32_t bytes)
{
    struct tunnel_payloads *own = t->payloads;
    t->credit += bytes;
    if (!own)
        return;
    const bool has_waited = own->awaits_credit;
    own->exempt_bytes -= bytes < own->exempt_bytes ? bytes : own->exempt_bytes;
    own->is_stalled = own->awaits_credit = false;
    list_del(&own->unread_link);
    tunnel_unread_charge(t);
    if (list_is_empty(&own->unread_link) && list_is_empty(&own->wait_link) && !own->listed_bytes)
        tunnel_payloads_free(t);
    if (has_waited)
        conn_on_writable(&t->conn);
}

/* ---- admission ---- */

static bool payload_budget_has_room(struct shard *sh, uint32_t peer)
{
    const struct budget_use use = budget_use_of(sh, peer, true);
    return !sh->partitions->transfers->links[peer].bytes || use.bytes < use.limit;
}

static bool tunnel_awaits_budget(const struct tunnel *t)
{
    return t->payloads && (t->payloads->awaits_credit || !list_is_empty(&t->payloads->wait_link));
}

static void tunnel_wait_begin(struct tunnel *t, struct bytes payload, bool is_for_credit)
{
    struct tunnel_payloads *own = t->payloads;
    if (!tunnel_awaits_budget(t))
        __atomic_add_fetch(&t->conn.shard->node->budget_waits, 1, __ATOMIC_RELAXED);
    own->awaits_credit |= is_for_credit;
    if (is_for_credit || !list_is_empty(&own->wait_link))
        return;
    own->awaited_hash = transfer_hash(t->conn.shard, &t->end, payload);
    own->waiting_ms = t->conn.shard->now_ms;
    list_push(&budget_link_of(t)->waiting, &own->wait_link);
}

bool tunnel_admits(struct conn *c, struct bytes payload)
{
    struct shard *sh = c->shard;
    struct tunnel *t = tunnel_of(c);
    const bool is_large = tunnel_shares(t, payload.n);
    if (!is_large && !t->payloads)
        return true;
    const struct tunnel_payloads *own = tunnel_payloads_get(t);
    const bool is_behind = own->is_stalled || (is_large && tunnel_unread_bytes(t) >= TUNNEL_WINDOW_BYTES);
    if (is_large && !is_behind && transfer_find(sh, &t->end, payload))
        return true;
    const struct budget_use use = budget_use_of(sh, t->end.peer, is_large);
    bool is_admitted;
    if (is_behind)
        is_admitted = use.bytes + payload.n <= use.limit / 2;
    else if (is_large)
        is_admitted = own->has_turn || (list_is_empty(&budget_link_of(t)->waiting) &&
                                        payload_budget_has_room(sh, t->end.peer));
    else
        is_admitted = !own->charged_bytes || use.bytes < use.limit;
    if (!is_admitted)
        tunnel_wait_begin(t, payload, is_behind || !is_large);
    return is_admitted;
}

bool tunnel_takes_qos0(struct conn *c, struct bytes payload)
{
    struct tunnel *t = tunnel_of(c);
    const struct tunnel_payloads *own = t->payloads;
    const bool is_large = tunnel_shares(t, payload.n), is_stalled = own && own->is_stalled;
    if (!is_stalled && (is_large ? transfer_find(c->shard, &t->end, payload) != NULL
                                 : !own || own->charged_bytes < QOS0_COPIES_BYTES_MIN))
        return true;
    const struct budget_use use = budget_use_of(c->shard, t->end.peer, is_large);
    if (is_stalled)
        return use.bytes + payload.n <= use.limit / 2;
    return use.bytes < 2 * use.limit || (is_large && !budget_link_of(t)->bytes);
}

/* The size of a message on disk is not known, so the queue's average stands for it. A large one is judged
 * when it has been read, because its payload may have a transfer. */
bool payload_budget_admits_load(struct conn *c)
{
    const struct sendq *q = c->session->q;
    const uint32_t size = q->queued ? (uint32_t)(q->queued_bytes / q->queued) : 0;
    if (tunnel_awaits_budget(tunnel_of(c)))
        return false;
    if (!tunnel_shares(tunnel_of(c), size))
        return payload_budget_admits(c, bytes_of(NULL, size));
    c->out_waits |= !conn_has_room(c);
    return conn_has_room(c) && q->inflight < c->session->inflight_max;
}

/* Tunnels that wait for the payload of a new transfer need no turns. The walk ends at one that still waits
 * for the hash, which different payloads may have, and that tunnel keeps its place. */
static void equal_payloads_wake(struct list *waiting, uint32_t hash)
{
    list_each_safe (l, waiting) {
        struct tunnel_payloads *own = container_of(l, struct tunnel_payloads, wait_link);
        struct list *before = l->prev;
        if (own->awaited_hash != hash || tunnel_is_broken(own->tunnel))
            continue;
        list_del(l);
        conn_on_writable(&own->tunnel->conn);
        if (!list_is_empty(l) && own->awaited_hash == hash) {
            list_del(l);
            list_push_front(before, l);
            return;
        }
    }
}

static void payload_turns_give(struct shard *sh, uint32_t peer)
{
    struct list *waiting = &sh->partitions->transfers->links[peer].waiting;
    while (payload_budget_has_room(sh, peer) && !list_is_empty(waiting)) {
        struct tunnel_payloads *own = container_of(list_pop(waiting), struct tunnel_payloads, wait_link);
        const uint32_t hash = own->awaited_hash;
        own->has_turn = true;
        if (!tunnel_is_broken(own->tunnel))
            conn_on_writable(&own->tunnel->conn);
        own->has_turn = false;
        equal_payloads_wake(waiting, hash);
    }
}

void payload_budget_on_written(struct shard *sh, const struct shard_message *m)
{
    transfers_on_written(sh, m);
    payload_turns_give(sh, m->peer);
}

/* ---- stalled clients ---- */

/* The rest of the output goes to the edge without credit, so that it is spooled too. */
static void tunnel_spool_ask(struct tunnel *t)
{
    struct conn *c = &t->conn;
    if (tunnel_is_broken(t) || c->state != CONN_OPEN || c->out_held)
        return;
    if (!outbuf_is_empty(&c->out)) {
        c->out_waits = 1;
        if (t->credit > 0 || !tunnel_out_send(t)) /* it waits for the link */
            return;
    }
    t->payloads->is_stalled = true;
    t->payloads->spooling_bytes = tunnel_copied_bytes(t);
    SEND(c->shard, &t->end, spool, 0);
}

void payload_budget_on_spooled(struct shard *sh, const struct shard_message *m)
{
    struct endpoint *end = endpoint_find(&sh->partitions->tunnels, m);
    struct tunnel_payloads *own = end ? container_of(end, struct tunnel, end)->payloads : NULL;
    if (!own || !own->is_stalled)
        return;
    own->exempt_bytes += own->spooling_bytes;
    own->spooling_bytes = 0;
    list_del(&own->unread_link);
    tunnel_unread_charge(own->tunnel);
}

static bool budget_is_tight(struct budget_use use)
{
    return use.bytes && use.bytes >= use.limit - use.limit / 8;
}

/* A tunnel stays in `unread` until its edge answers, so a request that has failed is repeated. */
static void stalled_tunnels_spool(struct shard *sh, struct list *unread)
{
    for (uint32_t n = 0; n < STALLS_A_TICK && !list_is_empty(unread); n++) {
        const struct tunnel_payloads *own = container_of(unread->next, struct tunnel_payloads, unread_link);
        if (sh->now_ms < own->unread_ms + PAYLOAD_STALL_MS)
            return;
        tunnel_unread_note(own->tunnel);
        tunnel_spool_ask(own->tunnel);
    }
}

void payload_budget_tick(struct shard *sh)
{
    for (uint32_t peer = 0; peer < LINKS; peer++) {
        struct transfer_link *k = &sh->partitions->transfers->links[peer];
        if (!k->bytes && list_is_empty(&k->waiting) && list_is_empty(&k->unread))
            continue;
        payload_turns_give(sh, peer);
        if (budget_is_tight(budget_use_of(sh, peer, true)) || budget_is_tight(budget_use_of(sh, peer, false)))
            stalled_tunnels_spool(sh, &k->unread);
        if (!list_is_empty(&k->waiting) &&
            sh->now_ms >= container_of(k->waiting.next, struct tunnel_payloads, wait_link)->waiting_ms +
                              PAYLOAD_OVERDUE_MS)
            __atomic_store_n(&sh->node->budget_overdue_ms, own_time_clock(sh), __ATOMIC_RELAXED);
    }
}

struct payload_budget_figures payload_budget_figures(const struct node *n)
{
    const struct spool_ops *spool = n->conf.partitions.spool;
    struct payload_budget_figures f = {
        .spooled_bytes = spool ? __atomic_load_n(&spool->bytes, __ATOMIC_RELAXED) : 0,
        .waits = __atomic_load_n(&n->budget_waits, __ATOMIC_RELAXED),
        .overdue_ms = __atomic_load_n(&n->budget_overdue_ms, __ATOMIC_RELAXED)};
    for (uint32_t peer = 0; peer < LINKS; peer++)
        f.used_bytes += __atomic_load_n(&n->transfer_bytes[peer], __ATOMIC_RELAXED) +
                        __atomic_load_n(&n->copied_bytes[peer], __ATOMIC_RELAXED);
    return f;
}
