/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/will.h"

#include "node/core/memory/state.h"
#include "node/kit/ptrtab.h"
#include "node/kit/wheel.h"
#include "node/mesh/mesh_i.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/record/record.h"

#include <stdlib.h>

/* The wills of clients of other nodes.
 *
 * A will's keeper is the node that will look after the client id once the client's own node is gone: when
 * that one is declared dead, all others tell the keeper which ids they hold, and it knows whether the client
 * has come back elsewhere. If it has not, its will is published here. The keeper remembers that, and tells
 * the node when it is back, which has the same will on its disk, and perhaps the client still connected.
 *
 * A node tells all its wills again whenever who looks after what has changed. What it has not told again by
 * then is not there any more. What it leaves to somebody else since is dropped here.
 *
 * A keeper in a minority is more likely cut off than the others are dead. Unless it is to serve without a
 * majority, it publishes nothing until it has left the minority, and has called the others again. */

enum {
    GRACE_MS = 1000, /* after a death: until all have told what they hold */
    AGAIN_MS = 200,
    STEP_MAX = 500, /* published in one tick */
    LARGE_WILL_BYTES = 8 << 10,
    BYTES_MAX = 256 << 20,
};

struct kept {
    struct list link;
    struct wheel_timer timer; /* set: its node is dead */
    struct node_id holder;
    uint64_t stamp;
    uint8_t *record;
    uint32_t record_n; /* 0: it is over, and its node does not know yet */
    uint32_t after_s;  /* the client's end */
    uint32_t round;    /* of its node, see wills_on_told() */
    uint32_t hash;
    uint16_t id_n;
    uint8_t id[];
};

struct wills {
    struct ptrtab table; /* by client id; of one that has moved there may be several */
    struct list all;
    struct wheel wheel;
    uint64_t bytes;
    bool is_full; /* and that was told */
};

void wills_init(struct mesh *m)
{
    struct wills *w = m->wills = mem_zalloc(sizeof *w);
    ptrtab_init(&w->table, offsetof(struct kept, hash), NULL);
    list_init(&w->all);
    wheel_init(&w->wheel, m->now_ms);
}

static void kept_free(struct mesh *m, struct kept *k)
{
    ptrtab_del(&m->wills->table, k);
    list_del(&k->link);
    wheel_stop(&k->timer);
    m->wills->bytes -= k->record_n;
    free(k->record);
    free(k);
}

void wills_fini(struct mesh *m)
{
    struct list *l;
    while ((l = list_pop(&m->wills->all)))
        kept_free(m, container_of(l, struct kept, link));
    ptrtab_fini(&m->wills->table);
    free(m->wills);
}

static struct bytes id_of(const struct kept *k)
{
    return bytes_of(k->id, k->id_n);
}

static uint32_t id_hash(const struct mesh *m, struct bytes id)
{
    return (uint32_t)hash_bytes(id.p, id.n, m->conf.seed);
}

static struct kept *find(const struct mesh *m, struct bytes id, const struct node_id *holder)
{
    uint32_t at = 0, hash = id_hash(m, id);
    struct ptrslots *slots = ptrtab_slots(&m->wills->table);
    struct kept *k;
    while ((k = ptrslots_probe(slots, hash, &at))) {
        if (bytes_eq(id_of(k), id) && node_id_eq(&k->holder, holder))
            return k;
    }
    return NULL;
}

/* One that is not over, of a connection to another node before the one with this stamp. */
static struct kept *find_older(const struct mesh *m, struct bytes id, const struct node_id *holder,
                               uint64_t stamp)
{
    uint32_t at = 0, hash = id_hash(m, id);
    struct ptrslots *slots = ptrtab_slots(&m->wills->table);
    struct kept *k;
    while ((k = ptrslots_probe(slots, hash, &at))) {
        if (bytes_eq(id_of(k), id) && !node_id_eq(&k->holder, holder) && k->record_n && k->stamp < stamp)
            return k;
    }
    return NULL;
}

static void will_send(struct mesh *m, struct peer *p, const struct rpc_will *w)
{
    if (!peer_is_live(p) || !(p->features & RPC_FEATURE_WILLS))
        return;
    rpc_buf_reset(&m->scratch);
    rpc_will_put(&m->scratch, w);
    peer_send(m, p, RPC_WILL, rpc_buf_bytes(&m->scratch));
}

/* ---- of this node's clients ------------------------------------------------------------------------ */

void wills_on_note(struct mesh *m, struct will_note *n)
{
    struct rpc_will w = {.what = n->is_gone ? RPC_WILL_GONE : RPC_WILL_KEEP,
                         .session = bytes_of(n->record, n->n)};
    struct record_session r;
    if (m->live_n > 1 && record_session_read(&r, w.session)) {
        const struct node_id *others = m->live + 1; /* the first one is this node */
        will_send(m, peer_find(m, &others[arbiter_pick(others, m->live_n - 1, r.client_id)]), &w);
        record_session_fini(&r);
    }
    free(n);
}

/* ---- of others ------------------------------------------------------------------------------------- */

static void await_return(struct mesh *m, struct kept *k)
{
    wheel_set(&m->wills->wheel, &k->timer, m->now_ms + GRACE_MS + (uint64_t)k->after_s * 1000);
}

static bool has_room(struct mesh *m, uint32_t n)
{
    struct wills *w = m->wills;
    if (w->bytes + n <= BYTES_MAX &&
        node_memory(m->node)->level < (n > LARGE_WILL_BYTES ? MEMORY_FULL : MEMORY_EXHAUSTED))
        return true;
    MESH_COUNT(m, WILLS_NOT_COPIED);
    if (!w->is_full)
        LOG(m->conf.log, LOG_WARNING, "cluster wills of other nodes take %u MB: more are not kept",
            (unsigned)(w->bytes >> 20));
    w->is_full = true;
    return false;
}

void wills_send_stamp(struct mesh *m, struct peer *p, enum rpc_will_what what, struct bytes client_id,
                      uint64_t stamp)
{
    const struct record_session r = {.client_id = client_id, .stamp = stamp};
    struct rpc_will w = {.what = what, .session = {.n = record_session_size(&r)}};
    uint8_t *record = mem_alloc(w.session.n);
    record_session_put(record, &r);
    w.session.p = record;
    will_send(m, p, &w);
    free(record);
}

/* It is published, or its client has been elsewhere since: what is left is to tell its node. */
static void over(struct mesh *m, struct kept *k)
{
    wheel_stop(&k->timer);
    if (!peer_find(m, &k->holder)) {
        kept_free(m, k);
        return;
    }
    m->wills->bytes -= k->record_n;
    free(k->record);
    k->record = NULL;
    k->record_n = 0;
}

/* A holder that this node does not know is dead: a new node gets the wills of the one that it replaces. */
static void keep(struct mesh *m, const struct node_id *holder, const struct record_session *r,
                 struct bytes record)
{
    struct peer *p = peer_find(m, holder);
    struct kept *k = find(m, r->client_id, holder), *older;
    while ((older = find_older(m, r->client_id, holder, r->stamp)))
        over(m, older);
    if (node_id_eq(holder, &m->conf.id) || (k && k->stamp > r->stamp))
        return;
    if (k && !k->record_n && k->stamp == r->stamp) { /* its node has not heard of it */
        wills_send_stamp(m, p, RPC_WILL_OVER, id_of(k), k->stamp);
        return;
    }
    if (k)
        kept_free(m, k);
    if (!r->will || !has_room(m, (uint32_t)record.n))
        return;
    k = mem_alloc(sizeof *k + r->client_id.n);
    *k = (struct kept){.holder = *holder,
                       .stamp = r->stamp,
                       .record = mem_dup(record.p, record.n),
                       .record_n = (uint32_t)record.n,
                       .after_s = r->will_delay_s < r->expiry_s ? r->will_delay_s : r->expiry_s,
                       .round = p ? p->wills_round : 0,
                       .hash = id_hash(m, r->client_id),
                       .id_n = (uint16_t)r->client_id.n};
    bytes_put(k->id, r->client_id);
    wheel_timer_init(&k->timer);
    ptrtab_add(&m->wills->table, k);
    list_push(&m->wills->all, &k->link);
    m->wills->bytes += k->record_n;
    if (!p || p->is_dead)
        await_return(m, k);
}

static void will_on_over(struct mesh *m, struct peer *p, struct bytes client_id, struct bytes record)
{
    struct will_note *note = will_note_new(record);
    const uint64_t unnoticed_ms = 2ull * m->conf.silent_ms; /* a link counts as lost only after a silence */
    note->unheard_ms = p->unlinked_ms > unnoticed_ms ? p->unlinked_ms - unnoticed_ms : 0;
    will_send(m, p, &(struct rpc_will){.what = RPC_WILL_GONE, .session = record});
    mesh_call(m, mesh_home(m, client_id), will_is_over, free, note);
}

bool wills_on_frame(struct mesh *m, struct peer *p, struct bytes body)
{
    struct rpc_will w;
    struct record_session r;
    if (!rpc_will_read(&w, body, m->arena) || !record_session_read(&r, w.session))
        return false;
    struct kept *k = find(m, r.client_id, &p->id);
    switch (w.what) {
    case RPC_WILL_KEEP:
        keep(m, w.has_holder ? &w.holder : &p->id, &r, w.session);
        break;
    case RPC_WILL_GONE:
        if (k && k->stamp <= r.stamp)
            kept_free(m, k);
        break;
    case RPC_WILL_OVER:
        will_on_over(m, p, r.client_id, w.session);
        break;
    case RPC_WILL_ASK:
    case RPC_WILL_REPLACED:
    case RPC_WILL_NOT_REPLACED:
    case RPC_WILL_PUBLISHED:
    case RPC_WILL_NOTED:
    case RPC_WILL_LEADER_PUBLISHED:
    case RPC_WILL_LEADER_NOTED:
        will_queries_on_frame(m, p, w.what, r.client_id, r.stamp);
        break;
    case RPC_WILL_WHATS:
        break;
    }
    record_session_fini(&r);
    return true;
}

/* ---- the client's node ----------------------------------------------------------------------------- */

void wills_on_dead(struct mesh *m, struct peer *p)
{
    list_each (l, &m->wills->all) {
        struct kept *k = container_of(l, struct kept, link);
        if (k->record_n && node_id_eq(&k->holder, &p->id))
            await_return(m, k);
    }
}

/* It is back. What is not over is its own matter again. */
void wills_on_reset(struct mesh *m, struct peer *p)
{
    list_each (l, &m->wills->all) {
        struct kept *k = container_of(l, struct kept, link);
        if (!node_id_eq(&k->holder, &p->id))
            continue;
        wheel_stop(&k->timer);
        if (!k->record_n)
            wills_send_stamp(m, p, RPC_WILL_OVER, id_of(k), k->stamp);
    }
}

void wills_on_told(struct mesh *m, struct peer *p)
{
    const bool agrees = p->told == m->members_sum; /* on who keeps what */
    struct node_id others[PEERS_MAX + 1];          /* without the clients' own node */
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->live_n; i++)
        if (!node_id_eq(&m->live[i], &p->id))
            others[n++] = m->live[i];
    list_each_safe (l, &m->wills->all) {
        struct kept *k = container_of(l, struct kept, link);
        if (!k->record_n || !node_id_eq(&k->holder, &p->id))
            continue;
        bool is_ours = !agrees || node_id_eq(&others[arbiter_pick(others, n, id_of(k))], &m->conf.id);
        if (k->round != p->wills_round || !is_ours)
            kept_free(m, k);
    }
    p->wills_round++;
}

void wills_on_forgotten(struct mesh *m, struct peer *p)
{
    list_each_safe (l, &m->wills->all) {
        struct kept *k = container_of(l, struct kept, link);
        if (!k->record_n && node_id_eq(&k->holder, &p->id))
            kept_free(m, k);
    }
}

/* ---- time ------------------------------------------------------------------------------------------ */

static void due(struct mesh *m, struct kept *k)
{
    struct bytes id = id_of(k), record = bytes_of(k->record, k->record_n);
    const struct node_id *arbiter = ids_arbiter(m, id);
    const struct peer *holder = peer_find(m, &k->holder);
    if (m->now_ms < m->settle_ms || (holder && m->now_ms < holder->doubted_until_ms)) {
        wheel_set(&m->wills->wheel, &k->timer, m->now_ms + AGAIN_MS);
        return;
    }
    if (!node_id_eq(arbiter, &m->conf.id)) { /* others have come or gone meanwhile */
        will_send(m, peer_find(m, arbiter),
                  &(struct rpc_will){
                      .what = RPC_WILL_KEEP, .session = record, .has_holder = true, .holder = k->holder});
        kept_free(m, k);
        return;
    }
    struct arbiter_verdict v = arbiter_holder(m->arbiter, id);
    if (!v.was_known || v.winner_stamp <= k->stamp)
        mesh_call(m, mesh_home(m, id), will_publish_for, free, will_note_new(record));
    over(m, k);
}

/* Counts links, not deaths: a node that is cut off loses all links at once, but sees the others die one by
 * one. A member that has left is on neither side. */
static bool is_in_minority(const struct mesh *m)
{
    uint32_t reached = 1, missing = 0;
    for (uint32_t i = 0; i < m->peers_end; i++) {
        const struct peer *p = m->peers[i];
        if (peer_is_reachable(p))
            reached++;
        else if (p && dial_expects(m, p))
            missing++;
    }
    return reached < missing;
}

static void doubts_update(struct mesh *m)
{
    const bool doubts = !m->conf.serves_without_majority && is_in_minority(m);
    for (uint32_t i = 0; i < m->peers_end; i++) {
        struct peer *p = m->peers[i];
        if (peer_is_reachable(p))
            p->doubted_until_ms = 0;
        else if (p && doubts)
            p->doubted_until_ms = m->now_ms + DIAL_ROUND_MS;
    }
}

void wills_step(struct mesh *m)
{
    struct wheel_timer *t;
    doubts_update(m);
    for (unsigned i = 0; i < STEP_MAX && (t = wheel_pop(&m->wills->wheel, m->now_ms)); i++)
        due(m, container_of(t, struct kept, timer));
}
