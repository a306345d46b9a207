/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/forward.h"

#include "node/core/conn_i.h"
#include "node/core/deliver.h"
#include "node/core/note.h"
#include "node/core/publication.h"
#include "node/core/roam/debts.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "node/kit/uidmax.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/rpc/publish_entry.h"

#include <stdlib.h>

enum {
    CHUNK_FIRST = 2048,
    CHUNK_FULL = 56 << 10, /* a frame is sealed when it is this long, so that records stay whole */
    PENDINGS_FIRST = 16,
};

/* ---- chunks --------------------------------------------------------------------------------------- */

void fchunk_free(struct fchunk *c)
{
    frame_buf_unref(c->frame);
    free(c->pendings);
    free(c);
}

void fchunk_drop(struct fchunk *c)
{
    for (uint32_t i = 0; i < c->pendings_n; i++)
        pending_drop(c->pendings[i]);
    fchunk_free(c);
}

void forward_post(struct shard *sh, struct fchunk **chunk)
{
    mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_FORWARD, .arg = *chunk});
    *chunk = NULL;
}

static void chunk_post(struct shard *sh, uint32_t peer)
{
    struct fchunk *c = sh->chunks[peer];
    sh->chunks[peer] = NULL;
    sh->chunks_open &= ~(1ull << peer);
    if (unlikely(sh->debts.turning >> peer & 1))
        debts_hold_back(sh, c);
    else
        forward_post(sh, &c);
}

void forward_flush_peer(struct shard *sh, uint32_t peer)
{
    if (sh->chunks_open >> peer & 1)
        chunk_post(sh, peer);
}

void forward_flush(struct shard *sh)
{
    if (unlikely(sh->debts.due))
        debts_pay(sh);
    for (uint64_t open = sh->chunks_open; open; open &= open - 1)
        chunk_post(sh, (uint32_t)__builtin_ctzll(open));
}

void forward_fini(struct shard *sh)
{
    for (uint64_t open = sh->chunks_open; open; open &= open - 1)
        fchunk_drop(sh->chunks[__builtin_ctzll(open)]);
}

static struct fchunk *chunk_new(const struct shard *sh, uint32_t peer, uint32_t n)
{
    struct fchunk *c = mem_zalloc(sizeof *c);
    c->peer = peer;
    c->shard = sh->number;
    c->frame = frame_buf_new(n > CHUNK_FIRST ? n : CHUNK_FIRST);
    return c;
}

/* The chunk for a peer, with room for n more bytes. */
static struct fchunk *chunk_get(struct shard *sh, uint32_t peer, uint32_t n)
{
    struct fchunk *c = sh->chunks[peer];
    if (c && c->body_n + n > CHUNK_FULL) {
        chunk_post(sh, peer);
        c = NULL;
    }
    if (!c) {
        c = sh->chunks[peer] = chunk_new(sh, peer, n);
        sh->chunks_open |= 1ull << peer;
    }
    return c;
}

static void chunk_wait(struct fchunk *c, struct pending *p)
{
    if (c->count >= c->pendings_n) {
        uint32_t cap = c->pendings_n ? c->pendings_n : PENDINGS_FIRST;
        while (cap <= c->count)
            cap *= 2;
        c->pendings = mem_realloc(c->pendings, cap * sizeof(struct pending *));
        memset(c->pendings + c->pendings_n, 0, (cap - c->pendings_n) * sizeof(struct pending *));
        c->pendings_n = cap;
    }
    c->pendings[c->count] = p;
    c->waits++;
}

/* ---- marks ---------------------------------------------------------------------------------------- */

struct mark {
    void (*fn)(struct mesh *m, void *arg);
    void *arg;
    uint32_t via;
};

static void mark_drop(void *arg)
{
    struct mark *mark = arg;
    free(mark->arg);
    free(mark);
}

static void mark_pass(struct shard *sh, void *arg)
{
    struct mark *mark = arg;
    forward_flush(sh);
    shard_mesh_call(sh, mark->fn, free, mark->arg);
    free(mark);
}

static void on_mark_stored(struct shard *sh, void *arg, enum reason code)
{
    struct mark *mark = arg;
    (void)code;
    if (mark->via == sh->number || mark->via == MAIL_TO_CLUSTER)
        mark_pass(sh, mark);
    else
        mail_push(sh, mark->via,
                  &(struct mail){.kind = MAIL_CALL, .u.fn = mark_pass, .drop = mark_drop, .arg = mark});
}

static void on_mark_paid(struct shard *sh, void *mark)
{
    struct pending *p = pending_new_call(on_mark_stored, mark_drop, mark);
    if (sh->handoffs.n || sh->debts.fresh.n) {
        persist_await(sh, p);
        persist_hurry(sh);
    } else if (sh->handoffs_sealed.n || sh->debts.sealed.n) {
        persist_await_sealed(sh, p);
    } else {
        pending_release(sh, p, RC_SUCCESS);
    }
}

void forward_mark(struct shard *sh, uint64_t peers, uint32_t via, void (*fn)(struct mesh *m, void *arg),
                  void *arg)
{
    struct mark *mark = mem_alloc(sizeof *mark);
    *mark = (struct mark){fn, arg, via};
    debts_wait(sh, peers, on_mark_paid, mark_drop, mark);
}

/* ---- publishes ------------------------------------------------------------------------------------ */

static void entry_of(struct shard *sh, struct publication *p, struct publish_entry *e)
{
    /* QoS 0 is not looked for doubles, unless it may be delivered with more. */
    if (!p->uid && (p->m.qos || sh->settings->upgrade_qos))
        p->uid = shard_uid(sh, p->hold);
    *e = (struct publish_entry){.topic = p->m.topic,
                                .payload = p->m.payload,
                                .props = p->m.props,
                                .uid = p->uid,
                                .id_age = p->msg ? p->msg->id_age : p->id_age,
                                .hops = (uint8_t)publication_hops(p->origin),
                                .expiry_s = p->m.expiry_s,
                                .has_expiry = p->m.has_expiry,
                                .qos = p->m.qos,
                                .retain = p->m.retain,
                                .wants_answer = p->m.qos > 0};
    if (p->m.qos == 2)
        e->made_ms = p->msg ? p->msg->created_ms : sh->wall_ms;
}

static void nobody_told(struct shard *sh, void *arg, enum reason code)
{
    (void)sh, (void)arg, (void)code;
}

/* What rules and the like publish has no publisher who waits, but who gets it has to answer all the same:
 * what is not answered is owed. */
static void wait_for_nobody(struct publication *p)
{
    if (p->m.qos && !p->conn && !p->pending)
        p->pending = pending_new_call(nobody_told, NULL, NULL);
}

/* More than half of the ring to this peer is in use: what has QoS 1 or 2 is no longer read from this client
 * until there is room again. */
static void pace(struct shard *sh, struct publication *p, uint64_t peers)
{
    if (likely(!(peers_get(&sh->node->peers.congested) & peers)) || !p->conn || !p->m.qos)
        return;
    conn_congest(p->conn);
}

void forward_resume(struct shard *sh)
{
    struct list *l;
    while ((l = list_pop(&sh->congested))) {
        struct conn *c = container_of(l, struct conn_extra, congested_link)->conn;
        c->rx_ms = sh->now_ms; /* it was silent because nobody listened */
        conn_extra_trim(c);
        conn_pace(c);
    }
}

static void chunk_add(struct fchunk *c, struct publication *p, const struct publish_entry *e, uint32_t size)
{
    c->frame = frame_buf_room(c->frame, c->body_n + size);
    uint8_t *at = frame_buf_body(c->frame) + c->body_n;
    CHECK(publish_entry_put(at, e) == at + size);
    c->body_n += size;
    if (e->wants_answer)
        chunk_wait(c, publication_wait(p));
    c->count++;
}

static bool entry_add(struct shard *sh, struct publication *p, const struct publish_entry *e, uint32_t size,
                      uint32_t peer)
{
    if (p->m.qos == 0 && unlikely(peers_get(&sh->node->peers.full) & 1ull << peer)) {
        COUNT(sh, DROPPED_PEER_FULL);
        note_message(sh, p, JOURNAL_LINK_FULL, NULL);
        return false;
    }
    chunk_add(chunk_get(sh, peer, size), p, e, size);
    return true;
}

static void will_add(struct shard *sh, struct publication *p, const struct publish_entry *e, uint32_t size,
                     uint32_t peer)
{
    struct pending *all = p->pending;
    p->pending = debts_note(sh, p, peer);
    wait_for_nobody(p); /* there was no memory */
    p->receivers += entry_add(sh, p, e, size, peer);
    pending_drop(p->pending); /* what is on its way has its own reference */
    p->pending = all;
}

void forward_publish(struct shard *sh, struct publication *p, uint64_t peers)
{
    struct publish_entry e;
    const bool is_last = publication_is_will(p);
    if (unlikely(peers & sh->debts.owed) && p->m.qos) {
        debts_take(sh, p, peers & sh->debts.owed);
        peers &= ~sh->debts.owed;
    }
    if (!peers)
        return;
    if (!is_last)
        wait_for_nobody(p);
    entry_of(sh, p, &e);
    e.once = is_last && p->m.qos == 2;
    uint32_t size = publish_entry_size(&e);
    pace(sh, p, peers);
    for (uint64_t left = peers; left; left &= left - 1) {
        if (unlikely(is_last))
            will_add(sh, p, &e, size, (uint32_t)__builtin_ctzll(left));
        else
            p->receivers += entry_add(sh, p, &e, size, (uint32_t)__builtin_ctzll(left));
    }
}

/* When it was published. 0: not known, as the machine was started since, perhaps with another clock. */
static uint64_t made_ms(const struct shard *sh, const struct msg *m)
{
    return m->created_ms >= sh->wall_ms - sh->now_ms ? m->created_ms : 0;
}

void forward_debt(struct shard *sh, struct publication *p, struct fchunk **chunk, uint32_t peer,
                  struct bytes filter, struct bytes group)
{
    struct publish_entry e;
    entry_of(sh, p, &e);
    e.once = debt_comes_once(p->m.qos, group);
    e.made_ms = made_ms(sh, p->msg);
    e.filter = filter;
    e.group = group;
    uint32_t size = publish_entry_size(&e);
    if (*chunk && (*chunk)->body_n + size > CHUNK_FULL)
        forward_post(sh, chunk);
    if (!*chunk)
        *chunk = chunk_new(sh, peer, size);
    (*chunk)->is_owed = true;
    chunk_add(*chunk, p, &e, size);
}

bool forward_shared(struct shard *sh, struct publication *p, const struct route *r, uint32_t peer)
{
    struct publish_entry e;
    /* QoS 2 of a persistent session has to be in the batch of its packet id. */
    const bool is_held = sh->partitions && p->hold && p->conn;
    if (unlikely(debts_is_away(&sh->debts, peer) || is_held) && p->m.qos) {
        uint32_t refused = p->refused;
        debts_take_shared(sh, p, route_filter(r), route_group(r), peer);
        return p->refused == refused;
    }
    wait_for_nobody(p);
    entry_of(sh, p, &e);
    e.group = route_group(r);
    e.filter = route_filter(r);
    pace(sh, p, 1ull << peer);
    if (!entry_add(sh, p, &e, publish_entry_size(&e), peer))
        return false;
    p->receivers++;
    return true;
}

/* ---- back from the cluster thread ----------------------------------------------------------------- */

static void returned_one(struct shard *sh, const struct fchunk *c, const struct publish_entry *e,
                         struct pending *waits)
{
    if (waits->role == PENDING_HANDOFF) { /* it is on disk */
        pending_drop(waits);
        return;
    }
    if (e->qos == 2 && c->seq) { /* whether it was delivered nobody knows, and twice it may not be */
        pending_release(sh, waits, RC_IMPLEMENTATION_SPECIFIC);
        return;
    }
    struct publication p = {.m = {.topic = e->topic,
                                  .payload = e->payload,
                                  .props = e->props,
                                  .qos = e->qos,
                                  .retain = e->retain,
                                  .has_expiry = e->has_expiry,
                                  .expiry_s = e->expiry_s},
                            .pending = waits,
                            .id_age = e->id_age,
                            .uid = e->uid};
    if (e->group.n)
        share_deliver_again(sh, &p, e->filter, e->group, c->peer);
    else
        debts_take(sh, &p, 1ull << c->peer);
    if (p.refused && !p.receivers && !p.failed)
        p.failed = RC_QUOTA_EXCEEDED;
    publication_fini(sh, &p);
}

void forward_returned(struct shard *sh, void *arg)
{
    struct fchunk *c = arg;
    struct cursor at = cursor_of(bytes_of(frame_buf_body(c->frame), c->body_n));
    for (uint32_t i = 0; i < c->pendings_n && c->waits; i++) {
        struct publish_entry e;
        CHECK(publish_entry_take(&at, &e));
        struct pending *waits = fchunk_take(c, i);
        if (waits)
            returned_one(sh, c, &e, waits);
    }
    fchunk_free(c);
}
