/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/claims.h"

#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    ASK_ALL_MS = 100,
    PROMISED_MS = 2500, /* from the CONNECT on: for a node that has asked for more time */
};

enum claim_state {
    CLAIM_AT_ARBITER, /* it has not answered */
    CLAIM_AT_HOLDER,  /* the arbiter has told `holder` to release the id */
    CLAIM_AT_ALL,     /* every member that is reached was told to */
};

struct claim_wait {
    struct list link;
    uint64_t token;
    uint64_t stamp;
    uint64_t ask_all_ms; /* monotonic: the arbiter and the holder that it named have until then */
    uint64_t since_ms;
    uint32_t login_ms; /* that the CONNECT had waited by then */
    uint64_t until_ms;
    uint64_t asked; /* AT_ALL: peers that were told, a bit each */
    uint64_t none;  /* of them: have released it */
    uint32_t shard;
    uint32_t round; /* of the membership when it was granted */
    bool clean_start;
    bool is_given_up; /* its connection has ended: it is not made newer than another claim */
    bool has_left;    /* a node has answered that it has no such session */
    bool is_granted;
    bool is_sure; /* and the arbiter had heard from every member what it holds */
    bool is_denied, is_superseded, was_same_user; /* as in struct claim_answer */
    uint8_t state;
    struct node_id holder;
    struct rpc_release next; /* the newest claim elsewhere; without its client id. token 0: there is none */
    uint8_t *next_owner;     /* what next.owner is a view of */
    uint32_t owner_n;
    uint16_t client_id_n;
    uint8_t client_id[]; /* then its owner */
};

static struct bytes owner_of(const struct claim_wait *w)
{
    return bytes_of(w->client_id + w->client_id_n, w->owner_n);
}

static uint32_t waited_ms(const struct mesh *m, const struct claim_wait *w)
{
    return w->login_ms + (uint32_t)(m->now_ms - w->since_ms);
}

static void wait_free(struct claim_wait *w)
{
    free(w->next_owner);
    free(w);
}

static struct bytes id_of(const struct claim_wait *w)
{
    return bytes_of(w->client_id, w->client_id_n);
}

/* From the newest one on: most answers come at once, while many may wait for a node that is away. */
static struct claim_wait *wait_find(struct mesh *m, uint64_t token)
{
    for (struct list *l = m->claims.prev; l != &m->claims; l = l->prev) {
        struct claim_wait *w = container_of(l, struct claim_wait, link);
        if (w->token == token)
            return w;
    }
    return NULL;
}

/* The CONNECT goes on. An arbiter that has not granted it, or is not the one any more, does not know of it:
 * then the shard tells it when the session is there. */
static void wait_end(struct mesh *m, struct claim_wait *w)
{
    if (!w->is_granted || w->round != m->members_round)
        w->stamp = 0;
    const struct claim_answer a = {.token = w->token,
                                   .stamp = w->stamp,
                                   .is_outdated = w->next.token != 0,
                                   .is_denied = w->is_denied,
                                   .is_superseded = w->is_superseded,
                                   .was_same_user = w->was_same_user};
    mesh_call(m, w->shard, claim_on_answer, free, mem_dup(&a, sizeof a));
    list_del(&w->link);
    if (w->next.token) {
        w->next.client_id = id_of(w);
        releases_ask(m, &w->next);
    }
    wait_free(w);
}

/* ---- asking all ----------------------------------------------------------------------------------- */

static void release_send(struct mesh *m, struct peer *p, struct claim_wait *w)
{
    struct rpc_release r = {.client_id = id_of(w),
                            .stamp = w->stamp,
                            .to = m->conf.id,
                            .token = w->token,
                            .clean_start = w->clean_start,
                            .owner = owner_of(w),
                            .waited_ms = waited_ms(m, w)};
    release_tell(m, p, &r);
}

/* A link that broke a moment ago is on its way back, and so is who may be starting as this node is. */
static bool is_awaited(const struct mesh *m, const struct peer *p)
{
    return p &&
           (p->is_missed || (peer_is_live(p) && (p->wire || m->now_ms - p->unlinked_ms < m->conf.claim_ms)));
}

/* Those that were not told yet. */
static void all_tell(struct mesh *m, struct claim_wait *w)
{
    for (uint32_t i = 0; i < m->peers_end; i++) {
        struct peer *p = m->peers[i];
        uint64_t bit = 1ull << i;
        if (peer_is_reachable(p) && !(w->asked & bit)) {
            release_send(m, p, w);
            w->asked |= bit;
        }
    }
}

/* Ends the wait when nobody is left who could hold the id. */
static void all_look(struct mesh *m, struct claim_wait *w)
{
    uint64_t open = m->awaits_contact;
    all_tell(m, w);
    for (uint32_t i = 0; i < m->peers_end; i++) {
        const struct peer *p = m->peers[i];
        uint64_t bit = 1ull << i;
        if (is_awaited(m, p) && !(w->none & bit))
            open |= bit;
    }
    if (!open)
        wait_end(m, w);
}

static void ask_all(struct mesh *m, struct claim_wait *w)
{
    w->state = CLAIM_AT_ALL;
    LOG(m->conf.log, LOG_DEBUG, "cluster claim asks all token=%llx", (unsigned long long)w->token);
    all_look(m, w);
}

/* ---- answers -------------------------------------------------------------------------------------- */

/* The arbiter has heard of this claim later than of the one elsewhere, which is told the same. */
static void outdate_not(struct mesh *m, struct claim_wait *w)
{
    if (w->next.token && w->stamp > w->next.stamp) {
        released_send(
            m, &w->next.to,
            &(struct rpc_released){.token = w->next.token, .client_id = id_of(w), .has_left = true});
        w->next.token = 0;
    }
}

static void on_grant(struct mesh *m, struct claim_wait *w, const struct grant *g)
{
    mesh_stamp_see(m, g->stamp);
    w->stamp = g->stamp > w->stamp ? g->stamp : w->stamp;
    outdate_not(m, w);
    w->is_granted = true;
    w->is_sure = g->knows >= m->live_n;
    w->round = m->members_round;
    LOG(m->conf.log, LOG_DEBUG, "cluster claim granted token=%llx holder=%d", (unsigned long long)w->token,
        g->has_holder);
    if (w->state != CLAIM_AT_ARBITER)
        return;
    if (!g->has_holder && w->is_sure) {
        wait_end(m, w);
        return;
    }
    w->holder = g->holder;
    if (!g->has_holder || !peer_is_reachable(peer_find(m, &g->holder))) {
        ask_all(m, w);
        return;
    }
    MESH_COUNT(m, TAKEOVERS);
    w->state = CLAIM_AT_HOLDER;
    w->ask_all_ms = m->now_ms + ASK_ALL_MS; /* the arbiter may not reach it either */
    if (!(w->none >> peer_find(m, &g->holder)->number & 1))
        return;
    if (w->is_sure && !w->has_left) /* the holder's answer has overtaken the grant */
        wait_end(m, w);
    else
        ask_all(m, w);
}

static void on_done(struct mesh *m, struct claim_wait *w, struct peer *p, const struct rpc_released *r)
{
    w->was_same_user |= r->was_same_user;
    if (r->is_denied) {
        w->is_denied = true;
        w->is_superseded = r->is_superseded;
        wait_end(m, w);
        return;
    }
    if (r->stamp && !w->next.token && !w->is_given_up) { /* this CONNECT is the newest that we know of */
        mesh_stamp_see(m, r->stamp);
        w->stamp = mesh_stamp(m);
        release_send(m, p, w);
        return;
    }
    w->none |= 1ull << p->number;
    w->has_left |= r->has_left;
    const bool is_holder = w->state == CLAIM_AT_HOLDER && node_id_eq(&w->holder, &p->id);
    if (w->state == CLAIM_AT_ALL)
        all_look(m, w);
    else if (is_holder && (r->has_left || !w->is_sure))
        ask_all(m, w); /* the arbiter has not heard where it has gone */
    else if (is_holder)
        wait_end(m, w);
}

/* Nodes count their claims from the start on, so a late answer may have the token of another one. */
void claim_on_released(struct mesh *m, struct peer *p, const struct rpc_released *r)
{
    struct claim_wait *w = wait_find(m, r->token);
    if (!w || !bytes_eq(id_of(w), r->client_id))
        return;
    if (r->kind == RPC_RELEASED_DONE)
        on_done(m, w, p, r);
    else if (w->until_ms < w->since_ms + PROMISED_MS)
        w->until_ms = w->since_ms + PROMISED_MS;
}

/* ---- two claims at once --------------------------------------------------------------------------- */

static bool is_newer(const struct mesh *m, const struct rpc_release *r, const struct claim_wait *w)
{
    return r->stamp != w->stamp ? r->stamp > w->stamp : node_id_cmp(&r->to, &m->conf.id) > 0;
}

bool claim_defers(struct mesh *m, const struct rpc_release *r)
{
    list_each (l, &m->claims) {
        struct claim_wait *w = container_of(l, struct claim_wait, link);
        if (!bytes_eq(id_of(w), r->client_id))
            continue;
        if (!r->token && !r->clean_start && r->stamp < w->stamp) /* an order of before: the client is here */
            return true;
        if (!r->token || !is_newer(m, r, w))
            continue;
        if (!w->next.token || r->stamp >= w->next.stamp) {
            free(w->next_owner);
            w->next = *r;
            w->next.owner.p = w->next_owner = mem_dup(r->owner.p, r->owner.n);
        }
        released_send(
            m, &r->to,
            &(struct rpc_released){.token = r->token, .kind = RPC_RELEASED_WAIT, .client_id = r->client_id});
        return true;
    }
    return false;
}

/* ---- the claim ------------------------------------------------------------------------------------ */

static struct rpc_claim claim_of(const struct mesh *m, const struct claim_wait *w)
{
    return (struct rpc_claim){.client_id = id_of(w),
                              .stamp = w->stamp,
                              .token = w->token,
                              .clean_start = w->clean_start,
                              .owner = owner_of(w),
                              .waited_ms = waited_ms(m, w)};
}

static void claim_send(struct mesh *m, struct peer *p, const struct claim_wait *w)
{
    struct rpc_claim c = claim_of(m, w);
    ids_send(m, p); /* what was said of the id before comes first */
    rpc_buf_reset(&m->scratch);
    rpc_claim_put(&m->scratch, &c);
    peer_send(m, p, RPC_CLAIM, rpc_buf_bytes(&m->scratch));
}

void claim_on_grant(struct mesh *m, struct peer *p, uint64_t token, const struct grant *g)
{
    struct claim_wait *w = wait_find(m, token);
    if (w && g->is_late && w->is_given_up) {
        wait_end(m, w);
    } else if (w && g->is_late) {
        mesh_stamp_see(m, g->stamp);
        w->stamp = mesh_stamp(m);
        outdate_not(m, w);
        claim_send(m, p, w);
    } else if (w) {
        on_grant(m, w, g);
    }
}

static void claim_begin_here(struct mesh *m, const struct claim_order *o)
{
    const struct bytes client_id = bytes_of(o->client_id, o->client_id_n);
    struct claim_wait *w = mem_zalloc(sizeof *w + client_id.n + o->owner_n);
    w->token = o->token;
    w->stamp = mesh_stamp(m);
    w->ask_all_ms = m->now_ms + ASK_ALL_MS;
    w->since_ms = m->now_ms;
    w->login_ms = o->waited_ms;
    w->until_ms = m->now_ms + m->conf.claim_ms;
    w->shard = o->shard;
    w->clean_start = o->clean_start;
    w->client_id_n = o->client_id_n;
    w->owner_n = o->owner_n;
    bytes_put(w->client_id, bytes_of(o->client_id, client_id.n + o->owner_n));
    list_push(&m->claims, &w->link);
    MESH_COUNT(m, CLAIMS);
    const struct node_id *arbiter = ids_arbiter(m, client_id);
    LOG(m->conf.log, LOG_DEBUG, "cluster claim token=%llx arbiter=%s", (unsigned long long)w->token,
        node_id_eq(arbiter, &m->conf.id) ? "self" : "peer");
    if (node_id_eq(arbiter, &m->conf.id)) {
        struct rpc_claim c = claim_of(m, w);
        struct grant g = ids_decide_here(m, &c);
        on_grant(m, w, &g);
        return;
    }
    struct peer *p = peer_find(m, arbiter);
    if (peer_is_live(p))
        claim_send(m, p, w);
    if (!peer_is_reachable(p))
        ask_all(m, w);
}

void ids_on_order(struct mesh *m, struct claim_order *o)
{
    struct claim_wait *w = o->is_given_up ? wait_find(m, o->token) : NULL;
    if (w)
        w->is_given_up = true;
    if (!o->is_given_up)
        claim_begin_here(m, o);
    free(o);
}

/* ---- changes and time ----------------------------------------------------------------------------- */

void claims_on_reset(struct mesh *m, const struct peer *p)
{
    list_each (l, &m->claims) {
        struct claim_wait *w = container_of(l, struct claim_wait, link);
        w->asked &= ~(1ull << p->number); /* it may not have heard that */
        if (!w->is_granted && node_id_eq(ids_arbiter(m, id_of(w)), &p->id))
            claim_send(m, peer_find(m, &p->id), w);
    }
}

void claims_on_dead(struct mesh *m, const struct peer *p)
{
    list_each_safe (l, &m->claims) {
        struct claim_wait *w = container_of(l, struct claim_wait, link);
        if (w->state == CLAIM_AT_HOLDER && node_id_eq(&w->holder, &p->id))
            ask_all(m, w);
    }
}

void claims_step(struct mesh *m)
{
    list_each_safe (l, &m->claims) {
        struct claim_wait *w = container_of(l, struct claim_wait, link);
        if (m->now_ms >= w->until_ms) {
            MESH_COUNT(m, CLAIM_TIMEOUTS);
            wait_end(m, w);
        } else if (w->state == CLAIM_AT_ALL) {
            all_look(m, w);
        } else if (m->now_ms >= w->ask_all_ms) {
            ask_all(m, w);
        }
    }
}

void claims_drop(struct mesh *m)
{
    struct list *l;
    while ((l = list_pop(&m->claims)))
        wait_free(container_of(l, struct claim_wait, link));
}
