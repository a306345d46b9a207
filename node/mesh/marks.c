/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/parcel.h"
#include "node/mesh/mesh_i.h"

#include "proto/base/mem.h"

#include <stdlib.h>

/* Marks: what the members have sent so far has come (see moves.c). */

/* A round of marks: the holder's, or one that a peer asked for and our shards answer. */
struct mark_round {
    struct list link;
    uint64_t token;
    uint64_t named;             /* peers whose answers are to be told to the shard, a bit each */
    uint64_t peers;             /* of them: have not answered */
    uint64_t asked;             /* and those that were asked in this conversation */
    uint32_t shards;            /* of this node that have not answered, how many */
    bool is_self;               /* those of this node count: they know the routes */
    bool is_late;               /* our shards are asked when they send to the peer that waits */
    uint32_t closings;          /* of that peer, when they were asked */
    bool is_told;               /* the shard knows of those that had answered */
    struct parcel_order *order; /* the holder's: what ends then; NULL: a peer waits */
    struct node_id asked_by;
    uint64_t their_token;
};

static struct mark_round *round_among(struct list *rounds, uint64_t token)
{
    list_each (l, rounds) {
        struct mark_round *r = container_of(l, struct mark_round, link);
        if (r->token == token)
            return r;
    }
    return NULL;
}

static struct mark_round *round_find(struct mesh *m, uint64_t token)
{
    struct mark_round *r = round_among(&m->moves.marks, token);
    return r ? r : round_among(&m->moves.marks_at_rest, token);
}

static void round_free(struct mark_round *r)
{
    list_del(&r->link);
    free(r->order);
    free(r);
}

/* An answer says that all that was for the peer has come. A shard that has taken it for away meanwhile keeps
 * what it owes, and is asked once more. */
static void reply(struct mesh *m, struct mark_round *r)
{
    struct peer *p = peer_find(m, &r->asked_by);
    struct rpc_mark out = {.token = r->their_token};
    r->is_late = p && p->closings != r->closings;
    if (r->is_late)
        return;
    rpc_buf_reset(&m->scratch);
    rpc_mark_put(&m->scratch, &out);
    peer_send(m, p, RPC_MARK_REPLY, rpc_buf_bytes(&m->scratch));
}

/* Tells who has turned, as soon as all that are reached have answered. */
static void round_look(struct mesh *m, struct mark_round *r)
{
    if (r->shards || r->peers & peers_reached(m) || (r->is_told && r->named == r->peers && r->peers))
        return;
    if (r->order) {
        struct parcel_order *o = moves_order_dup(r->order);
        o->turned |= r->named & ~r->peers;
        o->members = peers_known(m);
        o->is_self_turned = r->is_self;
        LOG(m->conf.log, LOG_DEBUG, "cluster session turned members=%llx of=%llx self=%d",
            (unsigned long long)o->turned, (unsigned long long)o->members, r->is_self);
        mesh_call(m, mesh_home(m, parcel_order_id(o)), parcel_end, free, o);
        r->is_told = true;
        r->named = r->peers;
    } else {
        reply(m, r);
    }
    if (!r->peers && !r->is_late)
        round_free(r);
}

/* Asks those that are here now and were not asked. */
static void round_ask(struct mesh *m, struct mark_round *r, uint64_t here)
{
    struct rpc_mark mark = {.token = r->token};
    for (uint64_t left = r->peers & here & ~r->asked; left; left &= left - 1) {
        rpc_buf_reset(&m->scratch);
        rpc_mark_put(&m->scratch, &mark);
        peer_send(m, m->peers[__builtin_ctzll(left)], RPC_MARK, rpc_buf_bytes(&m->scratch));
    }
    r->asked |= r->peers & here;
}

struct shard_mark {
    uint64_t token;
    uint64_t peers; /* the other node that the session leaves, a bit */
    uint32_t via;   /* its shard; MAIL_TO_CLUSTER: it is on another node */
};

static void on_shard_marked(struct mesh *m, void *arg)
{
    struct shard_mark *mark = arg;
    struct mark_round *r = round_find(m, mark->token);
    free(mark);
    if (!r)
        return;
    r->shards--;
    round_look(m, r);
}

/* On the shard: everything that it had to send goes before the answer. */
static void shard_mark(struct shard *sh, void *mark)
{
    const struct shard_mark *s = mark;
    forward_mark(sh, s->peers, s->via, on_shard_marked, mark);
}

static struct mark_round *round_add(struct mesh *m)
{
    struct mark_round *r = mem_zalloc(sizeof *r);
    r->token = mesh_stamp(m); /* an answer to a question before a restart is not taken for another one */
    list_push(&m->moves.marks, &r->link);
    return r;
}

/* asked_by: NULL: the session leaves this node, from the shard `via`. What is owed to others has nothing to
 * do with it: one that cannot store would hold everybody up. */
static void round_begin(struct mesh *m, struct mark_round *r, const struct peer *asked_by, uint32_t via)
{
    uint64_t peers = asked_by ? 1ull << asked_by->number : 0;
    r->shards = m->shards_n;
    for (uint32_t i = 0; i < m->shards_n; i++) {
        struct shard_mark *mark = mem_alloc(sizeof *mark);
        *mark = (struct shard_mark){r->token, peers, via};
        mesh_call(m, i, shard_mark, free, mark);
    }
}

static struct mark_round *answer_later(struct mesh *m, const struct peer *p, uint64_t token)
{
    struct mark_round *r = round_add(m);
    r->is_late = true;
    r->asked_by = p->id;
    r->their_token = token;
    return r;
}

/* What is taken out of the ring comes later: so does another answer, behind it. */
void marks_take_back(struct mesh *m, struct peer *p, uint64_t from)
{
    for (uint64_t i = from; i < p->link.tx_next; i++) {
        struct bytes frame = link_frame_at(&p->link, i);
        struct rpc_mark mark;
        if (frame.n <= RPC_FRAME_HEADER_N || frame.p[RPC_FRAME_HEADER_N - 1] != RPC_MARK_REPLY)
            continue;
        rpc_arena_reset(m->arena);
        if (!rpc_mark_read(&mark, bytes_of(frame.p + RPC_FRAME_HEADER_N, frame.n - RPC_FRAME_HEADER_N),
                           m->arena))
            continue;
        answer_later(m, p, mark.token);
        link_blank(&p->link, i, RPC_PUBLISHES);
    }
}

/* What is owed to the peer is sent first: our shards know that it is here. */
static void late_step(struct mesh *m, struct mark_round *r)
{
    const struct peer *p = peer_find(m, &r->asked_by);
    uint64_t all = UINT64_MAX >> (64 - m->shards_n);
    if (!p) {
        round_free(r);
    } else if (peer_is_reachable(p) && p->open == all) {
        r->is_late = false;
        r->closings = p->closings;
        round_begin(m, r, p, MAIL_TO_CLUSTER);
    }
}

/* These members know the routes of the new home. An older node does not say who: then it is as if all did
 * that are reached, and nobody else counts. */
void marks_on_finish(struct mesh *m, struct parcel_order *o, const struct rpc_parcel_ref *ref)
{
    const uint32_t home = mesh_home(m, parcel_order_id(o));
    mesh_call(m, home, parcel_taken, free, moves_order_dup(o));
    struct mark_round *r = round_add(m);
    round_begin(m, r, NULL, home);
    r->order = o;
    r->is_self = !ref->turned_n;
    r->peers = ref->turned_n ? 0 : peers_reached(m);
    o->turned = ref->turned_n ? 0 : UINT64_MAX;
    for (uint32_t i = 0; i < ref->turned_n; i++) {
        struct node_id id;
        const struct peer *p = node_id_read(&id, ref->turned[i]) ? peer_find(m, &id) : NULL;
        r->is_self |= node_id_eq(&id, &m->conf.id);
        r->peers |= p ? 1ull << p->number : 0;
    }
    r->named = r->peers;
    round_ask(m, r, peers_reached(m));
}

bool marks_on_frame(struct mesh *m, struct peer *p, unsigned op, struct bytes body)
{
    struct rpc_mark mark;
    if (!rpc_mark_read(&mark, body, m->arena))
        return false;
    if (op == RPC_MARK) {
        late_step(m, answer_later(m, p, mark.token));
        return true;
    }
    struct mark_round *r = round_find(m, mark.token);
    if (r) {
        r->peers &= ~(1ull << p->number);
        round_look(m, r);
    }
    return true;
}

/* ---- time and death ------------------------------------------------------------------------------- */

/* It is asked again when it is back: it may have been for us what it had not sent. */
void marks_lost(struct mesh *m, const struct peer *p)
{
    struct list *const lists[] = {&m->moves.marks, &m->moves.marks_at_rest};
    for (unsigned i = 0; i < array_len(lists); i++)
        list_each (l, lists[i])
            container_of(l, struct mark_round, link)->asked &= ~(1ull << p->number);
}

void marks_step(struct mesh *m, uint64_t all, uint64_t here)
{
    list_each_safe (l, &m->moves.marks) {
        struct mark_round *r = container_of(l, struct mark_round, link);
        if (r->is_late) {
            late_step(m, r);
            continue;
        }
        r->peers &= all; /* who is forgotten has nothing for anybody */
        round_ask(m, r, here);
        if (r->is_told && r->peers && !(r->peers & here)) {
            list_del(l);
            list_push(&m->moves.marks_at_rest, l);
        }
        round_look(m, r);
    }
}

void marks_fini(struct mesh *m)
{
    struct list *l;
    while ((l = list_pop(&m->moves.marks)))
        round_free(container_of(l, struct mark_round, link));
}
