/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"

#include "proto/base/mem.h"

#include <stdlib.h>

/* Debts that are over: whoever keeps their uids may forget them (node/core/roam/seen.h).
 *
 * The notice of one is lost when a node or a conversation ends. So a node tells each peer now and then that
 * it owes it nothing, by a notice without uids. When all members have said so, what was seen before cannot
 * come again. */

enum {
    CLEAR_EVERY_MS = 10000,
    ROUND_MS = 5000,  /* answers of the shards that took longer may be out of date */
    BEFORE_MS = 10000 /* longer than that: what came after the question may be owed again */
};

/* ---- owing nothing ---------------------------------------------------------------------------------- */

struct clear_answer {
    uint64_t since_ms;
    uint64_t ending;
};

static void clear_tell(struct mesh *m)
{
    const struct rpc_settled nothing = {0};
    for (uint64_t left = m->clear_peers; left; left &= left - 1) {
        struct peer *p = m->peers[__builtin_ctzll(left)];
        if (!peer_is_reachable(p))
            continue;
        rpc_buf_reset(&m->scratch);
        rpc_settled_put(&m->scratch, &nothing);
        peer_send(m, p, RPC_SETTLED, rpc_buf_bytes(&m->scratch));
    }
}

static void on_clear_answer(struct mesh *m, void *arg)
{
    const struct clear_answer a = *(struct clear_answer *)arg;
    free(arg);
    if (a.since_ms != m->clear_since_ms || !m->clear_open)
        return;
    m->clear_peers &= ~a.ending;
    if (--m->clear_open == 0 && m->now_ms - m->clear_since_ms < ROUND_MS)
        clear_tell(m);
}

static void clear_answer(struct shard *sh, void *arg)
{
    ((struct clear_answer *)arg)->ending = debts_ending(sh);
    shard_mesh_call(sh, on_clear_answer, free, arg);
}

static void clear_ask(struct mesh *m)
{
    m->clear_peers = 0;
    m->clear_since_ms = m->now_ms;
    m->clear_open = m->shards_n;
    for (uint32_t i = 0; i < m->peers_end; i++)
        if (peer_is_reachable(m->peers[i]) && !peers_get(&m->view->owed_n[i]))
            m->clear_peers |= 1ull << i;
    for (uint32_t i = 0; i < m->shards_n; i++) {
        const struct clear_answer a = {.since_ms = m->clear_since_ms};
        mesh_call(m, i, clear_answer, free, mem_dup(&a, sizeof a));
    }
}

/* What was seen before all members owed nothing. */
static void seen_forget(struct mesh *m)
{
    uint64_t clear_ms = m->now_ms;
    for (uint32_t i = 0; i < m->peers_end; i++)
        if (m->peers[i] && m->peers[i]->clear_ms < clear_ms)
            clear_ms = m->peers[i]->clear_ms;
    if (clear_ms < m->start_ms + BEFORE_MS || clear_ms == m->clear_told_ms)
        return;
    m->clear_told_ms = clear_ms;
    clear_ms -= BEFORE_MS;
    for (uint32_t i = 0; i < m->shards_n; i++)
        mesh_call(m, i, seen_rest, free, mem_dup(&clear_ms, sizeof clear_ms));
}

void settled_step(struct mesh *m)
{
    if (m->now_ms < m->clear_next_ms)
        return;
    m->clear_next_ms = m->now_ms + CLEAR_EVERY_MS;
    clear_ask(m);
    seen_forget(m);
}

/* ---- single ones ------------------------------------------------------------------------------------ */

void settled_send(struct mesh *m, struct settled *s)
{
    struct peer *p = peer_find(m, &s->to);
    struct rpc_settled r = {.uids = &s->uid, .n = 1};
    if (peer_is_live(p)) {
        rpc_buf_reset(&m->scratch);
        rpc_settled_put(&m->scratch, &r);
        peer_send(m, p, RPC_SETTLED, rpc_buf_bytes(&m->scratch));
    }
    free(s);
}

bool forward_on_settled(struct mesh *m, struct peer *p, struct bytes body)
{
    struct rpc_settled r;
    if (!rpc_settled_read(&r, body, m->arena))
        return false;
    if (!r.n) {
        /* It may be from before the link broke: much is owed since. */
        if (m->wall_ms - p->link_ms < BEFORE_MS)
            return true;
        p->clear_ms = m->now_ms;
        doubts_clear(m, p, m->now_ms - BEFORE_MS);
        return true;
    }
    doubts_settle(m, r.uids, r.n);
    for (uint32_t i = 0; i < m->shards_n; i++) {
        struct seen_list *l = mem_alloc(sizeof *l + r.n * sizeof l->uids[0]);
        l->n = r.n;
        memcpy(l->uids, r.uids, r.n * sizeof l->uids[0]);
        mesh_call(m, i, seen_settle, free, l);
    }
    return true;
}
