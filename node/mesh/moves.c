/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/parcel.h"
#include "node/mesh/claims.h"

#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Sessions that move (node/core/roam/parcel.h): carrying their pieces, and finding out when nothing more can
 * reach the old place alone. A member has turned to the new home when it knows its routes, and has then sent
 * all that it had for the old one. The claimant tells the holder who knows the routes (FINISH), first when
 * all members that are reached do, and again when others follow. The holder asks them for a mark, which is
 * answered behind all that their shards had sent before. Nothing but the answer counts: who is away is asked
 * when it is back, and while it is known to the cluster the holder keeps an address of the session. */

enum { PIECE_BODY_MAX = 256 << 20 };

/* The claimant's side, until every member knows the routes. */
struct finishing {
    struct list link;
    struct parcel_order *order; /* peer: the holder */
    uint64_t seq;               /* of the last route */
    uint64_t until_ms;          /* for the first FINISH */
    uint64_t told;              /* members that the holder was told of, a bit each */
    uint32_t hash;
    bool is_begun; /* the first FINISH was sent */
};

static void trace(const struct mesh *m, const char *what, struct bytes client_id, const struct node_id *peer,
                  uint64_t token)
{
    char id[LOG_ESCAPED_MAX], node[NODE_ID_TEXT_N];
    LOG(m->conf.log, LOG_DEBUG, "cluster session %s client_id=\"%s\" node=%s token=%llx", what,
        log_escape(id, client_id), node_id_text(node, peer), (unsigned long long)token);
}

/* ---- to and from shards --------------------------------------------------------------------------- */

static void order_to_shard(struct mesh *m, struct parcel_order *o, void (*fn)(struct shard *sh, void *order))
{
    mesh_call(m, mesh_home(m, parcel_order_id(o)), fn, free, o);
}

void moves_on_parted(struct mesh *m, struct parcel_order *o)
{
    order_to_shard(m, o, parcel_release);
}

void moves_release(struct mesh *m, const struct rpc_release *r)
{
    if (r->is_nowhere) {
        order_to_shard(m, parcel_order_new(r->client_id), parcel_is_nowhere);
        return;
    }
    if (node_id_eq(&r->to, &m->conf.id) || claim_defers(m, r))
        return;
    struct parcel_order *o = parcel_order_new(r->client_id);
    MESH_COUNT(m, HANDOVERS);
    trace(m, "released", r->client_id, &r->to, r->token);
    o->peer = r->to;
    o->token = r->token;
    o->stamp = r->stamp;
    o->clean_start = r->clean_start;
    const struct peer *claimant = peer_find(m, &r->to);
    o->claims_again = claimant && claimant->features & RPC_FEATURE_CLAIM_AGAIN;
    order_to_shard(m, o, parcel_release);
}

void moves_answer(struct mesh *m, const struct rpc_release *r, struct bytes client_id,
                  enum rpc_parcel_kind kind)
{
    struct rpc_parcel out = {.token = r->token, .kind = kind, .client_id = client_id};
    struct peer *p = peer_find(m, &r->to);
    if (!peer_is_live(p))
        return;
    rpc_buf_reset(&m->scratch);
    rpc_parcel_put(&m->scratch, &out);
    peer_send(m, p, RPC_PARCEL, rpc_buf_bytes(&m->scratch));
}

static void gone_tell(struct mesh *m, const struct node_id *id)
{
    for (uint32_t i = 0; i < m->shards_n; i++)
        mesh_call(m, i, parcel_peer_gone, free, mem_dup(id, sizeof *id));
}

void moves_on_piece(struct mesh *m, struct parcel_piece *piece)
{
    struct peer *p = peer_find(m, &piece->to);
    if (peer_is_live(p))
        peer_send(m, p, RPC_PARCEL, rpc_buf_bytes(&piece->body));
    else
        gone_tell(m, &piece->to);
    parcel_piece_free(piece);
}

static void ref_send(struct mesh *m, struct peer *p, const struct parcel_order *o, enum rpc_op op)
{
    struct rpc_parcel_ref r = {.number = o->number, .client_id = parcel_order_id(o), .claim = o->stamp};
    if (!peer_is_live(p) || (!r.client_id.n && !(p->features & RPC_FEATURE_WHETHER)))
        return;
    rpc_buf_reset(&m->scratch);
    rpc_parcel_ref_put(&m->scratch, &r);
    peer_send(m, p, op, rpc_buf_bytes(&m->scratch));
}

struct parcel_order *moves_order_dup(const struct parcel_order *o)
{
    return mem_dup(o, sizeof *o + o->client_id_n);
}

/* ---- who knows the routes ------------------------------------------------------------------------- */

static uint32_t hash_of(const struct parcel_order *o)
{
    return (uint32_t)hash_u64(o->number, 0);
}

static void finishing_free(struct mesh *m, struct finishing *f)
{
    ptrtab_del(&m->moves.finishings, f);
    list_del(&f->link);
    free(f->order);
    free(f);
}

static struct finishing *finishing_find(struct mesh *m, const struct parcel_order *o)
{
    struct ptrslots *slots = ptrtab_slots(&m->moves.finishings);
    struct finishing *f;
    uint32_t at = 0;
    while ((f = ptrslots_probe(slots, hash_of(o), &at))) {
        if (f->order->number == o->number && node_id_eq(&f->order->peer, &o->peer) &&
            bytes_eq(parcel_order_id(f->order), parcel_order_id(o)))
            return f;
    }
    return NULL;
}

static void finish_later(struct mesh *m, const struct parcel_order *o)
{
    struct finishing *old = finishing_find(m, o), *f = mem_zalloc(sizeof *f);
    if (old)
        finishing_free(m, old);
    routes_sync_journal(m);
    f->order = moves_order_dup(o);
    f->seq = routelog_seq(m->routelog);
    f->until_ms = m->now_ms + m->conf.barrier_ms;
    f->hash = hash_of(o);
    ptrtab_add(&m->moves.finishings, f);
    list_push(&m->moves.finishing, &f->link);
}

static uint64_t knowing(const struct mesh *m, uint64_t seq)
{
    uint64_t all = 0;
    for (uint32_t i = 0; i < m->peers_end; i++)
        all |= (uint64_t)(m->peers[i] && m->peers[i]->feed.acked >= seq) << i;
    return all;
}

/* With the ids of this node and of the peers in f->told. */
static void finish_send(struct mesh *m, struct peer *holder, const struct finishing *f)
{
    struct bytes ids[PEERS_MAX + 1];
    struct rpc_parcel_ref r = {.number = f->order->number,
                               .client_id = parcel_order_id(f->order),
                               .claim = f->order->stamp,
                               .turned = ids};
    ids[r.turned_n++] = node_id_bytes(&m->conf.id);
    for (uint64_t left = f->told; left; left &= left - 1)
        ids[r.turned_n++] = node_id_bytes(&m->peers[__builtin_ctzll(left)]->id);
    rpc_buf_reset(&m->scratch);
    rpc_parcel_ref_put(&m->scratch, &r);
    peer_send(m, holder, RPC_PARCEL_FINISH, rpc_buf_bytes(&m->scratch));
}

static void turned_tell(struct mesh *m, const struct finishing *f, uint64_t all)
{
    struct parcel_order *o = moves_order_dup(f->order);
    o->turned = f->told;
    o->members = all;
    order_to_shard(m, o, parcel_turned);
}

static void finishing_step(struct mesh *m, struct finishing *f, uint64_t all, uint64_t here)
{
    struct peer *holder = peer_find(m, &f->order->peer);
    uint64_t know = knowing(m, f->seq);
    if (!holder) { /* forgotten, and with it what it had */
        turned_tell(m, f, 0);
        finishing_free(m, f);
        return;
    }
    f->told &= all;
    const bool has_news = !f->is_begun || know & ~f->told || !(all & ~f->told);
    if (!peer_is_live(holder) || (!has_news && !(here & ~f->told))) {
        list_del(&f->link);
        list_push(&m->moves.finishing_at_rest, &f->link);
        return;
    }
    if (!has_news || (!f->is_begun && here & ~know && m->now_ms < f->until_ms))
        return;
    f->told |= know;
    trace(m, "known", parcel_order_id(f->order), &holder->id, f->told);
    f->is_begun = true;
    finish_send(m, holder, f);
    turned_tell(m, f, all);
    if (!(all & ~f->told))
        finishing_free(m, f);
}

/* To every member: the session may have been on more than one since, and all have noted where it came from.
 */
static void gone_send(struct mesh *m, const struct parcel_order *o)
{
    for (uint32_t i = 0; i < m->peers_end; i++)
        ref_send(m, m->peers[i], o, RPC_PARCEL_GONE);
}

/* The client has discarded it, or its time is over: as with a clean start. */
static void over_send(struct mesh *m, const struct parcel_order *o)
{
    struct peer *p = peer_find(m, &o->peer);
    const struct rpc_release r = {
        .client_id = parcel_order_id(o), .stamp = o->stamp, .to = m->conf.id, .clean_start = true};
    if (!peer_is_live(p))
        return;
    release_tell(m, p, &r);
}

static void claim_go_on(struct mesh *m, const struct parcel_order *o)
{
    if (claim_is_for(m, o->token, parcel_order_id(o)))
        ids_on_ready(m, o->token, &o->peer);
}

void moves_on_told(struct mesh *m, struct parcel_news *n)
{
    static const char *const words[] = {"arrived", "stored", "gone", "parted", "asked for", "over", "kept"};
    trace(m, words[n->what], parcel_order_id(&n->order), &n->order.peer, n->order.token);
    switch (n->what) {
    case PARCEL_READY:
        claim_go_on(m, &n->order);
        finish_later(m, &n->order);
        break;
    case PARCEL_KEPT:
        claim_go_on(m, &n->order);
        break;
    case PARCEL_STORED:
        if (!n->order.token && !n->order.is_address)
            MESH_COUNT(m, MERGES);
        ref_send(m, peer_find(m, &n->order.peer), &n->order, RPC_PARCEL_STORED);
        break;
    case PARCEL_GONE:
        gone_send(m, &n->order);
        break;
    case PARCEL_WHETHER:
        ref_send(m, peer_find(m, &n->order.peer), &n->order, RPC_PARCEL_STORED);
        break;
    case PARCEL_OVER:
        over_send(m, &n->order);
        break;
    case PARCEL_PARTED:
        fence_add(m, moves_order_dup(&n->order));
        break;
    }
    free(n);
}

/* ---- frames --------------------------------------------------------------------------------------- */

static bool on_parcel(struct mesh *m, struct peer *p, struct bytes body)
{
    struct rpc_parcel r;
    if (!rpc_parcel_read(&r, body, m->arena))
        return false;
    if (!claim_is_for(m, r.token, r.client_id))
        r.token = 0;
    if (r.kind == RPC_PARCEL_NONE || r.kind == RPC_PARCEL_BEGIN || r.kind == RPC_PARCEL_END)
        trace(m,
              r.kind == RPC_PARCEL_NONE    ? "not there"
              : r.kind == RPC_PARCEL_BEGIN ? "begins"
                                           : "ends",
              r.client_id, &p->id, r.token);
    if (r.kind == RPC_PARCEL_NONE && !r.number) {
        claim_on_none(m, p, r.token, r.stamp, r.is_address);
        return true;
    }
    if (!r.number)
        claim_on_promise(m, p, r.token);
    else if (r.kind != RPC_PARCEL_NONE)
        claim_on_moving(m, p, r.token);
    if (r.may_be_split)
        claim_on_split(m, p, r.token);
    struct parcel_in *in = mem_alloc(sizeof *in + body.n);
    *in = (struct parcel_in){.from = p->id,
                             .stamp = ids_stamp(m, r.token),
                             .skew = p->skew,
                             .hold_ms = m->conf.forward_ms / 5 * 4,
                             .n = body.n};
    memcpy(in->body, body.p, body.n);
    mesh_call(m, mesh_home(m, r.client_id), parcel_take, free, in);
    if (r.kind == RPC_PARCEL_NONE) /* it had begun to hand it over, and keeps it */
        claim_on_called_off(m, p, r.token, r.stamp);
    return true;
}

/* Without a client id: STORED asks whether the session with the number is still here, GONE answers. */
static void on_whether(struct mesh *m, struct parcel_order *o, unsigned op)
{
    for (uint32_t i = 0; i < m->shards_n && op == RPC_PARCEL_GONE; i++)
        mesh_call(m, i, parcel_gone, free, moves_order_dup(o));
    if (op == RPC_PARCEL_STORED)
        mesh_call(m, 0, parcel_whether, free, o);
    else
        free(o);
}

static bool on_ref(struct mesh *m, struct peer *p, unsigned op, struct bytes body)
{
    struct rpc_parcel_ref r;
    if (!rpc_parcel_ref_read(&r, body, m->arena))
        return false;
    struct parcel_order *o = parcel_order_new(r.client_id);
    o->peer = p->id;
    o->number = r.number;
    o->stamp = r.claim;
    if (op == RPC_PARCEL_FINISH)
        marks_on_finish(m, o, &r);
    else if (!r.client_id.n)
        on_whether(m, o, op);
    else
        order_to_shard(m, o, op == RPC_PARCEL_STORED ? parcel_stored : parcel_gone);
    return true;
}

bool moves_on_frame(struct mesh *m, struct peer *p, unsigned op, struct bytes body)
{
    struct rpc_adopt a;
    switch (op) {
    case RPC_PARCEL:
        return on_parcel(m, p, body);
    case RPC_MARK:
    case RPC_MARK_REPLY:
        return marks_on_frame(m, p, op, body);
    case RPC_ADOPT:
        if (!rpc_adopt_read(&a, body, m->arena))
            return false;
        ids_claim(m, mesh_home(m, a.client_id), 1ull << 63 | ++m->mark_next, a.client_id, false);
        return true;
    default:
        return on_ref(m, p, op, body);
    }
}

/* ---- time and death ------------------------------------------------------------------------------- */

void moves_on_dead(struct mesh *m, struct peer *p)
{
    gone_tell(m, &p->id);
    marks_lost(m, p);
}

/* It may remember nothing of what was under way. */
void moves_on_reset(struct mesh *m, struct peer *p)
{
    moves_on_dead(m, p);
}

/* What has rested is the older. */
static void wake(struct list *awake, struct list *at_rest)
{
    list_splice(at_rest, awake);
    list_splice(awake, at_rest);
}

void moves_step(struct mesh *m)
{
    struct moves *v = &m->moves;
    uint64_t all = peers_known(m), here = peers_reached(m);
    if (v->members != all || v->link_changes != m->view->link_changes) {
        v->members = all;
        v->link_changes = m->view->link_changes;
        wake(&v->finishing, &v->finishing_at_rest);
        wake(&v->marks, &v->marks_at_rest);
    }
    list_each_safe (l, &v->finishing)
        finishing_step(m, container_of(l, struct finishing, link), all, here);
    marks_step(m, all, here);
}

void moves_init(struct mesh *m)
{
    struct moves *v = &m->moves;
    ptrtab_init(&v->finishings, offsetof(struct finishing, hash), NULL);
    list_init(&v->finishing);
    list_init(&v->finishing_at_rest);
    list_init(&v->marks);
    list_init(&v->marks_at_rest);
}

void moves_fini(struct mesh *m)
{
    struct moves *v = &m->moves;
    wake(&v->finishing, &v->finishing_at_rest);
    wake(&v->marks, &v->marks_at_rest);
    list_each_safe (l, &v->finishing)
        finishing_free(m, container_of(l, struct finishing, link));
    ptrtab_fini(&v->finishings);
    marks_fini(m);
}
