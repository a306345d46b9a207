/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/claims.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* This node as the arbiter of client ids. */

const struct node_id *ids_arbiter(const struct mesh *m, struct bytes client_id)
{
    return &m->live[arbiter_pick(m->live, m->live_n, client_id)];
}

static void release_to(struct mesh *m, const struct node_id *node, const struct rpc_release *r)
{
    struct peer *p = peer_find(m, node);
    if (node_id_eq(node, &m->conf.id))
        releases_ask(m, r);
    else if (p)
        release_tell(m, p, r);
}

/* Tells whoever held the id to release it to the winner: now, with the claim's token and owner, or when it is
 * back, without them. */
static void release_send(struct mesh *m, const struct arbiter_verdict *v, const struct rpc_claim *c)
{
    struct rpc_release r = {.client_id = c->client_id,
                            .stamp = v->winner_stamp,
                            .to = v->winner,
                            .token = c->token,
                            .clean_start = c->clean_start,
                            .owner = c->owner,
                            .waited_ms = c->waited_ms};
    release_to(m, &v->holder, &r);
}

static bool holder_answers(struct mesh *m, const struct arbiter_verdict *v)
{
    return v->has_holder &&
           (node_id_eq(&v->holder, &m->conf.id) || peer_is_reachable(peer_find(m, &v->holder)));
}

/* Has every node that lives announced all that it holds? A peer says so with a HOLD of nothing. It counts
 * when the peer has picked its arbiters among the same members as this node does. */
static bool is_told(const struct mesh *m)
{
    bool all = !m->own_walks;
    for (uint32_t i = 0; all && i < m->peers_end; i++)
        all = !peer_is_live(m->peers[i]) || m->peers[i]->told == m->members_sum;
    return all;
}

/* When who arbitrates has changed, nobody can say of an id that has not been announced that it has no holder:
 * not before all is told, but nobody waits for that longer than SETTLE_MS. */
static bool is_early(struct mesh *m, struct bytes client_id)
{
    return m->now_ms < m->settle_ms && !is_told(m) && !arbiter_has(m->arbiter, client_id);
}

/* A claim of a peer that came early. */
struct early_claim {
    struct list link;
    struct node_id from;
    struct rpc_claim claim; /* views of names */
    uint8_t names[];
};

static void early_add(struct mesh *m, const struct peer *p, const struct rpc_claim *c)
{
    struct early_claim *e = mem_alloc(sizeof *e + c->client_id.n + c->owner.n);
    *e = (struct early_claim){.from = p->id, .claim = *c};
    bytes_put(bytes_put(e->names, c->client_id), c->owner);
    e->claim.client_id.p = e->names;
    e->claim.owner.p = e->names + c->client_id.n;
    list_push(&m->early, &e->link);
}

/* How many nodes have told this one all that they hold; 0: not all that live, or one cannot be heard now, or
 * not yet; or they tell another node of this id, since the claimant last looked who the members are. */
static uint32_t knows(const struct mesh *m, struct bytes client_id)
{
    bool all = is_told(m) && !m->announce_ms && !m->view->missed &&
               node_id_eq(ids_arbiter(m, client_id), &m->conf.id);
    for (uint32_t i = 0; all && i < m->peers_end; i++)
        all = !peer_is_live(m->peers[i]) || m->peers[i]->wire;
    return all ? m->live_n : 0;
}

static struct grant decide(struct mesh *m, const struct node_id *claimant, const struct rpc_claim *c)
{
    mesh_stamp_see(m, c->stamp);
    struct arbiter_verdict v = arbiter_claim(m->arbiter, c->client_id, claimant, c->stamp);
    mesh_stamp_see(m, v.winner_stamp);
    bool moves = holder_answers(m, &v);
    if (v.has_holder)
        release_send(
            m, &v, moves ? c : &(struct rpc_claim){.client_id = c->client_id, .clean_start = c->clean_start});
    return (struct grant){.stamp = v.winner_stamp,
                          .has_holder = moves,
                          .is_away = v.has_holder && !moves,
                          .holder = v.holder,
                          .holder_stamp = v.holder_stamp,
                          .knows = v.was_known && !moves ? 0 : knows(m, c->client_id)};
}

struct grant ids_decide_here(struct mesh *m, const struct rpc_claim *c)
{
    return decide(m, &m->conf.id, c);
}

/* It may have waited for the link while its client went elsewhere. One that still waits claims again, above
 * the stamp that it is told. */
static bool is_late(struct mesh *m, const struct peer *p, const struct rpc_claim *c, struct grant *g)
{
    struct arbiter_verdict v = arbiter_holder(m->arbiter, c->client_id);
    if (!(p->features & RPC_FEATURE_CLAIM_AGAIN) || !v.was_known || node_id_eq(&v.winner, &p->id) ||
        c->stamp >= v.winner_stamp)
        return false;
    *g = (struct grant){.stamp = v.winner_stamp, .is_late = true};
    return true;
}

static void decide_for(struct mesh *m, struct peer *p, const struct rpc_claim *c)
{
    struct grant g;
    if (!is_late(m, p, c, &g))
        g = decide(m, &p->id, c);
    struct rpc_grant out = {.token = c->token,
                            .has_holder = g.has_holder,
                            .holder = g.holder,
                            .holder_stamp = g.holder_stamp,
                            .client_id = c->client_id,
                            .stamp = g.stamp,
                            .knows = g.knows,
                            .is_away = g.is_away,
                            .is_late = g.is_late};
    rpc_buf_reset(&m->scratch);
    rpc_grant_put(&m->scratch, &out);
    peer_send(m, p, RPC_GRANT, rpc_buf_bytes(&m->scratch));
}

static void on_claim(struct mesh *m, struct peer *p, const struct rpc_claim *c)
{
    if (is_early(m, c->client_id))
        early_add(m, p, c);
    else
        decide_for(m, p, c);
}

/* Those that need not wait any longer. */
static void early_step(struct mesh *m)
{
    list_each_safe (l, &m->early) {
        struct early_claim *e = container_of(l, struct early_claim, link);
        struct peer *p = peer_find(m, &e->from);
        if (peer_is_live(p) && is_early(m, e->claim.client_id))
            continue;
        if (peer_is_live(p))
            decide_for(m, p, &e->claim);
        list_del(&e->link);
        free(e);
    }
}

void ids_hold(struct mesh *m, const struct node_id *node, struct bytes client_id, uint64_t stamp)
{
    mesh_stamp_see(m, stamp);
    struct arbiter_verdict v = arbiter_hold(m->arbiter, client_id, node, stamp);
    if (v.has_holder)
        release_send(m, &v, &(struct rpc_claim){.client_id = client_id});
}

/* A node of a release without partitions has messages for a session that has left it, and sends them to the
 * holder. */
static void hold_address(struct mesh *m, const struct node_id *node, struct bytes client_id)
{
    struct arbiter_verdict v = arbiter_holder(m->arbiter, client_id);
    v.has_holder = v.was_known && !node_id_eq(&v.winner, node);
    v.holder = *node;
    if (v.has_holder)
        release_send(m, &v, &(struct rpc_claim){.client_id = client_id});
}

/* ---- changes ---------------------------------------------------------------------------------------- */

void ids_on_reset(struct mesh *m, struct peer *p)
{
    arbiter_drop_node(m->arbiter, &p->id); /* it announces what it holds */
    p->told = 0;
    ids_unsettle(m);
    claims_on_reset(m, p);
}

/* ---- frames --------------------------------------------------------------------------------------- */

static bool on_grant(struct mesh *m, struct peer *p, struct bytes body)
{
    struct rpc_grant g;
    if (!rpc_grant_read(&g, body, m->arena))
        return false;
    struct grant grant = {.stamp = g.stamp,
                          .has_holder = g.has_holder,
                          .holder = g.holder,
                          .knows = g.knows,
                          .is_late = g.is_late};
    claim_on_grant(m, p, g.token, &grant);
    return true;
}

static bool on_holds(struct mesh *m, struct peer *p, struct bytes body, bool is_held)
{
    struct rpc_hold h;
    if (!rpc_hold_read(&h, body, m->arena))
        return false;
    if (is_held && h.n == 0) {
        p->told = h.members ? h.members : m->members_sum; /* older nodes do not say it */
        wills_on_told(m, p);
    }
    for (uint32_t i = 0; i < h.n; i++) {
        if (h.items[i].is_address)
            hold_address(m, &p->id, h.items[i].client_id);
        else if (is_held)
            ids_hold(m, &p->id, h.items[i].client_id, h.items[i].stamp);
        else
            arbiter_unhold(m->arbiter, h.items[i].client_id, &p->id, h.items[i].stamp);
    }
    return true;
}

bool ids_on_frame(struct mesh *m, struct peer *p, unsigned op, struct bytes body)
{
    struct rpc_claim c;
    struct rpc_release r;
    switch (op) {
    case RPC_CLAIM:
        if (!rpc_claim_read(&c, body, m->arena))
            return false;
        on_claim(m, p, &c);
        return true;
    case RPC_RELEASE:
        if (!rpc_release_read(&r, body, m->arena))
            return false;
        releases_ask(m, &r);
        return true;
    case RPC_GRANT:
        return on_grant(m, p, body);
    default:
        return on_holds(m, p, body, op == RPC_HOLD);
    }
}

/* ---- time and death ------------------------------------------------------------------------------- */

void ids_on_dead(struct mesh *m, struct peer *p)
{
    arbiter_drop_node(m->arbiter, &p->id);
    claims_on_dead(m, p);
}

void ids_step(struct mesh *m)
{
    claims_step(m);
    early_step(m);
    walks_step(m);
    if (m->announce_ms && m->now_ms >= m->announce_ms)
        ids_announce(m);
}

void ids_fini(struct mesh *m)
{
    struct list *l;
    claims_drop(m);
    walks_drop(m);
    while ((l = list_pop(&m->early)))
        free(container_of(l, struct early_claim, link));
}
