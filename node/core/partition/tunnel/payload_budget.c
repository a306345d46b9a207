/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/payload_budget.h"

#include "node/core/partition/tunnel/transfer.h"
#include "node/core/partition/tunnel/tunnel_out.h"
#include "node/core/shard_i.h"
#include "node/kit/sendq.h"

static bool payload_budget_has_room(struct shard *sh, uint32_t peer)
{
    transfers_trim(sh, peer);
    return !sh->partitions->transfers->links[peer].bytes || transfers_bytes(sh, peer) < transfers_budget(sh);
}

bool payload_budget_admits(struct conn *c, struct bytes payload)
{
    struct shard *sh = c->shard;
    struct tunnel *t = tunnel_of(c);
    if (payload.n < sh->node->conf.partitions.payloads.waiting_bytes_min || !tunnel_shares(t, payload.n) ||
        (payload.p && transfer_find(sh, &t->end, payload)))
        return true;
    struct tunnel_payloads *own = tunnel_payloads_get(t);
    struct transfer_link *k = &sh->partitions->transfers->links[t->end.peer];
    const bool has_room = payload_budget_has_room(sh, t->end.peer);
    const uint64_t bytes = transfers_bytes(sh, t->end.peer), budget = transfers_budget(sh);
    if (own->listed_bytes && t->credit <= 0 && bytes >= budget / 2) { /* its client is behind already */
        c->out_waits = 1;
        return false;
    }
    if (own->has_turn || (has_room && list_is_empty(&k->waiting)) ||
        (own->is_quick && bytes < budget + budget / 4))
        return true;
    if (list_is_empty(&own->wait_link))
        list_push(&k->waiting, &own->wait_link);
    return false;
}

/* The size of a message on disk is not known, so the queue's average stands for it. */
bool payload_budget_admits_next(struct conn *c, const struct sendq *q)
{
    const struct slot *slot = sendq_find(q, q->sent);
    if (!sendq_is_on_disk(q, q->sent))
        return !slot->msg || payload_budget_admits(c, msg_payload(slot->msg));
    return !q->queued || payload_budget_admits(c, bytes_of(NULL, (uint32_t)(q->queued_bytes / q->queued)));
}

static void payload_turns_give(struct shard *sh, uint32_t peer)
{
    struct list *waiting = &sh->partitions->transfers->links[peer].waiting;
    while (payload_budget_has_room(sh, peer) && !list_is_empty(waiting)) {
        struct tunnel_payloads *own = container_of(list_pop(waiting), struct tunnel_payloads, wait_link);
        own->has_turn = true;
        if (!tunnel_is_broken(own->tunnel))
            conn_on_writable(&own->tunnel->conn);
        own->has_turn = false;
    }
}

void payload_budget_on_written(struct shard *sh, const struct shard_message *m)
{
    const struct shard_message quick = {.id = transfers_on_written(sh, m), .peer = m->peer};
    struct endpoint *end = endpoint_find(&sh->partitions->tunnels, &quick);
    struct tunnel *t = end ? container_of(end, struct tunnel, end) : NULL;
    payload_turns_give(sh, m->peer);
    if (!t || !t->payloads || tunnel_is_broken(t))
        return;
    t->payloads->is_quick = true;
    if (!list_is_empty(&t->payloads->wait_link))
        conn_on_writable(&t->conn);
}

static void payloads_reclaim(struct shard *sh, uint32_t peer)
{
    bool is_told[UINT8_MAX + 1] = {false};
    list_each (l, &sh->partitions->transfers->all.all) {
        const struct endpoint *end = container_of(l, struct endpoint, link);
        if (end->peer != peer || is_told[end->to])
            continue;
        is_told[end->to] = true;
        SEND(sh, end, reclaim, 0);
    }
}

void payload_budget_tick(struct shard *sh)
{
    for (uint32_t peer = 0; peer < LINKS; peer++) {
        struct transfer_link *k = &sh->partitions->transfers->links[peer];
        payload_turns_give(sh, peer);
        if (list_is_empty(&k->waiting) || sh->now_ms < k->reclaim_ms)
            continue;
        k->reclaim_ms = sh->now_ms + PAYLOAD_RECLAIM_MS;
        payloads_reclaim(sh, peer);
    }
}
