/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/claims.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    ASK_ALL_MS = 100,
    MOVING_MS = 3000,   /* between two pieces of a session */
    PROMISED_MS = 2500, /* from the CONNECT on: a move that is under way has ended by then */
};

enum claim_state {
    CLAIM_AT_ARBITER, /* it has not answered */
    CLAIM_AT_HOLDER,  /* the arbiter has told `holder` to hand over */
    CLAIM_AT_ALL,     /* every member that is reached was told to */
    CLAIM_MOVES,      /* `holder` has begun */
    CLAIM_STATES,
};

static const uint8_t may_follow[CLAIM_STATES] = {
    [CLAIM_AT_ARBITER] = 1 << CLAIM_AT_HOLDER | 1 << CLAIM_AT_ALL | 1 << CLAIM_MOVES,
    [CLAIM_AT_HOLDER] = 1 << CLAIM_AT_ALL | 1 << CLAIM_MOVES,
    [CLAIM_AT_ALL] = 1 << CLAIM_MOVES,
    [CLAIM_MOVES] = 1 << CLAIM_MOVES | 1 << CLAIM_AT_ALL, /* there was nothing after all */
};

struct claim_wait {
    struct list link;
    uint64_t token;
    uint64_t stamp;
    uint64_t ask_all_ms; /* monotonic: the arbiter and the holder that it named have until then */
    uint64_t since_ms;
    uint64_t until_ms;
    uint64_t asked;    /* AT_ALL: peers that were told, a bit each */
    uint64_t none;     /* of them: have no session */
    uint64_t moving;   /* have begun to hand one over */
    uint64_t promised; /* will do so when they can */
    uint64_t ready;    /* have done so: what follows of it need not be waited for */
    uint32_t shard;
    uint32_t round; /* of the membership when it was granted */
    bool clean_start;
    bool is_given_up; /* its connection has ended: it is not made newer than another claim */
    bool is_granted;
    bool is_sure;       /* and the arbiter had heard from every member what it holds */
    uint64_t elsewhere; /* stamp of the holder that it has named, while nothing has come from that; else 0 */
    uint8_t state;
    struct node_id holder;
    struct rpc_release next; /* the newest claim elsewhere; without its client id. token 0: there is none */
    uint16_t client_id_n;
    uint8_t client_id[];
};

static struct bytes id_of(const struct claim_wait *w)
{
    return bytes_of(w->client_id, w->client_id_n);
}

static void state_set(struct claim_wait *w, enum claim_state state)
{
    CHECK(may_follow[w->state] & 1 << state);
    w->state = (uint8_t)state;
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

bool claim_is_for(struct mesh *m, uint64_t token, struct bytes client_id)
{
    const struct claim_wait *w = wait_find(m, token);
    return w && bytes_eq(id_of(w), client_id);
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
                                   .elsewhere = w->elsewhere,
                                   .may_be_split =
                                       m->now_ms >= w->until_ms || peers_known(m) != peers_reached(m)};
    mesh_call(m, w->shard, claim_on_answer, free, mem_dup(&a, sizeof a));
    list_del(&w->link);
    if (w->next.token) {
        w->next.client_id = id_of(w);
        moves_release(m, &w->next);
    }
    free(w);
}

/* ---- asking all ----------------------------------------------------------------------------------- */

static void release_send(struct mesh *m, struct peer *p, struct claim_wait *w)
{
    struct rpc_release r = {.client_id = id_of(w),
                            .stamp = w->stamp,
                            .to = m->conf.id,
                            .token = w->token,
                            .clean_start = w->clean_start};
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

/* Ends the wait when nobody is left who could have the session. */
static void all_look(struct mesh *m, struct claim_wait *w)
{
    uint64_t open = m->awaits_contact;
    all_tell(m, w);
    for (uint32_t i = 0; i < m->peers_end; i++) {
        const struct peer *p = m->peers[i];
        uint64_t bit = 1ull << i;
        if (is_awaited(m, p) && !((w->none | w->ready) & bit))
            open |= bit;
    }
    if (!open)
        wait_end(m, w);
}

static void ask_all(struct mesh *m, struct claim_wait *w)
{
    state_set(w, CLAIM_AT_ALL);
    LOG(m->conf.log, LOG_DEBUG, "cluster claim asks all token=%llx", (unsigned long long)w->token);
    all_look(m, w);
}

/* Who has promised a session may have a newer one than any that has come. */
static void promise_await(struct claim_wait *w)
{
    if (w->promised & ~(w->none | w->ready) && w->until_ms < w->since_ms + PROMISED_MS)
        w->until_ms = w->since_ms + PROMISED_MS;
}

/* Nothing is on its way: who has not answered yet is waited for as at first. */
static void rest_look(struct mesh *m, struct claim_wait *w)
{
    if (w->until_ms > m->now_ms + m->conf.claim_ms)
        w->until_ms = m->now_ms + m->conf.claim_ms;
    promise_await(w);
    if (w->state != CLAIM_AT_ALL)
        state_set(w, CLAIM_AT_ALL);
    all_look(m, w);
}

/* ---- answers -------------------------------------------------------------------------------------- */

/* The arbiter has heard of this claim later than of the one elsewhere, which is told the same. */
static void outdate_not(struct mesh *m, struct claim_wait *w)
{
    if (w->next.token && w->stamp > w->next.stamp) {
        moves_answer(m, &w->next, id_of(w), RPC_PARCEL_NONE);
        w->next.token = 0;
    }
}

/* The arbiter may be late: the session that it speaks of is here, or was denied. */
static bool has_answered(struct mesh *m, const struct claim_wait *w, const struct node_id *holder)
{
    const struct peer *p = peer_find(m, holder);
    return p && (w->ready | w->none) >> p->number & 1;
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
    if (w->state == CLAIM_MOVES)
        return;
    /* Asked twice, it takes this node for the holder. And a holder that was asked has ceased to be one. */
    if (!g->has_holder && (w->elsewhere || (w->is_sure && w->state == CLAIM_AT_ALL)))
        return;
    if (!g->has_holder && w->is_sure) {
        wait_end(m, w);
        return;
    }
    const bool is_elsewhere = (g->has_holder || g->is_away) && !has_answered(m, w, &g->holder);
    w->elsewhere = !is_elsewhere ? 0 : g->holder_stamp ? g->holder_stamp : UINT64_MAX;
    w->holder = g->holder;
    if (w->state != CLAIM_AT_ARBITER)
        return;
    if (!g->has_holder || !peer_is_reachable(peer_find(m, &g->holder))) {
        ask_all(m, w);
        return;
    }
    MESH_COUNT(m, TAKEOVERS);
    state_set(w, CLAIM_AT_HOLDER);
    w->ask_all_ms = m->now_ms + ASK_ALL_MS; /* the arbiter may not reach it either */
}

void claim_on_none(struct mesh *m, struct peer *p, uint64_t token, uint64_t stamp, bool has_left)
{
    struct claim_wait *w = wait_find(m, token);
    if (!w)
        return;
    if (stamp && !w->next.token && !w->is_given_up) { /* this CONNECT is the newest that we know of */
        mesh_stamp_see(m, stamp);
        w->stamp = mesh_stamp(m);
        release_send(m, p, w);
        return;
    }
    w->none |= 1ull << p->number;
    w->moving &= ~w->none;
    bool is_holder = w->state != CLAIM_AT_ARBITER && node_id_eq(&w->holder, &p->id);
    w->elsewhere = is_holder ? 0 : w->elsewhere;
    if (w->state == CLAIM_AT_ALL)
        all_look(m, w);
    else if (w->state == CLAIM_MOVES && !w->moving)
        rest_look(m, w);
    else if (w->state == CLAIM_AT_HOLDER && is_holder && (has_left || !w->is_sure))
        ask_all(m, w); /* the arbiter has not heard where it has gone */
    else if (w->state == CLAIM_AT_HOLDER && is_holder)
        wait_end(m, w);
}

/* What had begun in an earlier conversation says nothing: p is asked anew. */
void claim_on_called_off(struct mesh *m, struct peer *p, uint64_t token, uint64_t stamp)
{
    const struct claim_wait *w = wait_find(m, token);
    if (w && (w->moving | w->ready) >> p->number & 1)
        claim_on_none(m, p, token, stamp, false);
}

void claim_on_promise(struct mesh *m, const struct peer *p, uint64_t token)
{
    struct claim_wait *w = wait_find(m, token);
    if (!w)
        return;
    w->promised |= 1ull << p->number;
    promise_await(w);
}

void claim_on_moving(struct mesh *m, const struct peer *p, uint64_t token)
{
    struct claim_wait *w = wait_find(m, token);
    if (!w || w->ready >> p->number & 1)
        return;
    state_set(w, CLAIM_MOVES);
    w->elsewhere = node_id_eq(&w->holder, &p->id) ? 0 : w->elsewhere;
    w->holder = p->id;
    w->moving |= 1ull << p->number;
    w->none &= ~w->moving;
    w->until_ms = m->now_ms + MOVING_MS; /* it comes, however long it is */
}

void claim_on_split(struct mesh *m, const struct peer *p, uint64_t token)
{
    struct claim_wait *w = wait_find(m, token);
    if (!w)
        return;
    w->asked |= 1ull << p->number;
    all_tell(m, w);
}

uint64_t ids_stamp(struct mesh *m, uint64_t token)
{
    const struct claim_wait *w = wait_find(m, token);
    return w ? w->stamp : 0;
}

/* Where all were asked another one may have a newer session: the client gets what both have, and each message
 * of it once. */
static void on_ready(struct mesh *m, struct claim_wait *w, const struct peer *p)
{
    if (!w->asked || !p) {
        wait_end(m, w);
        return;
    }
    w->ready |= 1ull << p->number;
    w->moving &= ~w->ready;
    if (w->moving)
        all_look(m, w);
    else
        rest_look(m, w);
}

/* A client that has lost its patience has more than one CONNECT here. The session comes once, for any of
 * them. */
void ids_on_ready(struct mesh *m, uint64_t token, const struct node_id *from)
{
    const struct claim_wait *one = wait_find(m, token);
    if (!one)
        return;
    const struct peer *p = peer_find(m, from);
    uint32_t n = one->client_id_n;
    uint8_t *id = mem_dup(one->client_id, n);
    list_each_safe (l, &m->claims) {
        struct claim_wait *w = container_of(l, struct claim_wait, link);
        if (bytes_eq(id_of(w), bytes_of(id, n)))
            on_ready(m, w, p);
    }
    free(id);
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
        if (!w->next.token || r->stamp >= w->next.stamp)
            w->next = *r;
        moves_answer(m, r, r->client_id, RPC_PARCEL_QUEUE);
        return true;
    }
    return false;
}

/* ---- the claim ------------------------------------------------------------------------------------ */

static struct rpc_claim claim_of(const struct claim_wait *w)
{
    return (struct rpc_claim){
        .client_id = id_of(w), .stamp = w->stamp, .token = w->token, .clean_start = w->clean_start};
}

static void claim_send(struct mesh *m, struct peer *p, const struct claim_wait *w)
{
    struct rpc_claim c = claim_of(w);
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

void ids_claim(struct mesh *m, uint32_t shard, uint64_t token, struct bytes client_id, bool clean_start)
{
    struct claim_wait *w = mem_zalloc(sizeof *w + client_id.n);
    w->token = token;
    w->stamp = mesh_stamp(m);
    w->ask_all_ms = m->now_ms + ASK_ALL_MS;
    w->since_ms = m->now_ms;
    w->until_ms = m->now_ms + m->conf.claim_ms;
    w->shard = shard;
    w->clean_start = clean_start;
    w->client_id_n = (uint16_t)client_id.n;
    bytes_put(w->client_id, client_id);
    list_push(&m->claims, &w->link);
    MESH_COUNT(m, CLAIMS);
    const struct node_id *arbiter = ids_arbiter(m, client_id);
    LOG(m->conf.log, LOG_DEBUG, "cluster claim token=%llx arbiter=%s", (unsigned long long)token,
        node_id_eq(arbiter, &m->conf.id) ? "self" : "peer");
    if (node_id_eq(arbiter, &m->conf.id)) {
        struct rpc_claim c = claim_of(w);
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
        ids_claim(m, o->shard, o->token, bytes_of(o->client_id, o->client_id_n), o->clean_start);
    free(o);
}

/* ---- changes and time ----------------------------------------------------------------------------- */

void claims_on_reset(struct mesh *m, const struct peer *p)
{
    list_each (l, &m->claims) {
        struct claim_wait *w = container_of(l, struct claim_wait, link);
        w->asked &= ~(1ull << p->number);  /* it may not have heard that */
        w->moving &= ~(1ull << p->number); /* and what it had sent is lost */
        if (!w->is_granted && node_id_eq(ids_arbiter(m, id_of(w)), &p->id))
            claim_send(m, peer_find(m, &p->id), w);
    }
}

void claims_on_dead(struct mesh *m, const struct peer *p)
{
    list_each_safe (l, &m->claims) {
        struct claim_wait *w = container_of(l, struct claim_wait, link);
        if (w->state == CLAIM_MOVES && node_id_eq(&w->holder, &p->id))
            wait_end(m, w);
        else if (w->state == CLAIM_AT_HOLDER && node_id_eq(&w->holder, &p->id))
            ask_all(m, w);
    }
}

void claims_check(const struct mesh *m)
{
    list_each (l, &m->claims) {
        const struct claim_wait *w = container_of(l, struct claim_wait, link);
        CHECK(w->state < CLAIM_STATES && w->shard < m->shards_n);
        CHECK(w->state != CLAIM_AT_HOLDER || w->is_granted);
        CHECK(!w->next.token || !node_id_eq(&w->next.to, &m->conf.id));
        CHECK(w->until_ms <=
              m->now_ms + (w->state == CLAIM_MOVES ? MOVING_MS : MOVING_MS + m->conf.claim_ms));
    }
}

/* Who has begun and cannot be reached goes on when he is back; the client is not to wait so long. */
static void movers_look(struct mesh *m, struct claim_wait *w)
{
    for (uint64_t left = w->moving; left; left &= left - 1) {
        uint32_t i = (uint32_t)__builtin_ctzll(left);
        if (!is_awaited(m, m->peers[i]))
            w->moving &= ~(1ull << i);
    }
    if (!w->moving)
        rest_look(m, w);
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
        } else if (w->state == CLAIM_MOVES) {
            movers_look(m, w);
        } else if (m->now_ms >= w->ask_all_ms) {
            ask_all(m, w);
        }
    }
    CHECK_ALL(claims_check(m));
}

void claims_drop(struct mesh *m)
{
    struct list *l;
    while ((l = list_pop(&m->claims)))
        free(container_of(l, struct claim_wait, link));
}
