/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/rpc/publish_entry.h"

#include <stdlib.h>

/* Publishes on their way to a peer. A chunk with entries that somebody waits for is kept until each has its
 * answer: then it can become a debt, and the member of a shared route that is gone can be replaced by
 * another. */

static void resolve(struct mesh *m, struct fchunk *c, uint32_t index, enum reason code)
{
    struct pending *p = fchunk_take(c, index);
    if (!p)
        return;
    mesh_mail(m, c->shard, &(struct mail){.kind = MAIL_RESOLVED, .pending = p, .u.code = (uint64_t)code});
}

static void waits_push(struct peer *p, struct fchunk *c)
{
    c->next = NULL;
    *p->waits_end = c;
    p->waits_end = &c->next;
}

static void chunk_push(struct mesh *m, struct peer *p, struct fchunk *c)
{
    if (c->waits) {
        c->seq = link_push(&p->link, frame_buf_ref(c->frame));
        waits_push(p, c);
    } else {
        link_push(&p->link, c->frame);
        c->frame = NULL;
        fchunk_free(c);
    }
    peer_mark_dirty(m, p);
}

static void on_chunk_dropped(void *chunk)
{
    fchunk_drop(chunk);
}

/* It is its shard's again, which then owes what somebody waits for. */
static void chunk_return(struct mesh *m, struct fchunk *c)
{
    if (!c->waits) {
        fchunk_free(c);
        return;
    }
    if (c->frame->refs > 1) { /* frames are counted for one thread */
        struct frame_buf *own = frame_buf_new(c->body_n);
        bytes_put(frame_buf_body(own), bytes_of(frame_buf_body(c->frame), c->body_n));
        frame_buf_unref(c->frame);
        c->frame = own;
    }
    mesh_call(m, c->shard, forward_returned, on_chunk_dropped, c);
}

void forward_send(struct mesh *m, struct fchunk *c)
{
    struct peer *p = m->peers[c->peer];
    if (!p) {
        for (uint32_t i = 0; i < c->count && c->waits; i++) /* it is forgotten, and owed nothing */
            resolve(m, c, i, RC_SUCCESS);
        fchunk_free(c);
        return;
    }
    if (unlikely(!(p->open >> c->shard & 1))) {
        chunk_return(m, c);
        return;
    }
    c->since_ms = m->now_ms;
    p->forwarded += c->count;
    m->counters[MC_FORWARDED] += c->count;
    frame_buf_seal(c->frame, RPC_PUBLISHES, c->body_n);
    chunk_push(m, p, c);
}

/* ---- answers -------------------------------------------------------------------------------------- */

static struct fchunk *chunk_find(struct peer *p, uint64_t seq)
{
    struct fchunk *c = p->waits;
    while (c && c->seq != seq)
        c = c->next;
    return c;
}

/* Those in front that nobody waits for any more: their answers are here, or are given up. */
static void waits_trim(struct mesh *m, struct peer *p)
{
    struct fchunk *c;
    while ((c = p->waits) && c->waits == 0) {
        hist_add(&m->forwards, (m->now_ms - c->since_ms) * 1000);
        p->waits = c->next;
        if (!p->waits)
            p->waits_end = &p->waits;
        fchunk_free(c);
    }
}

/* The entry at the index, read again from the frame. */
static bool entry_at(const struct fchunk *c, uint32_t index, struct publish_entry *e)
{
    struct cursor at = cursor_of(bytes_of(frame_buf_body(c->frame), c->body_n));
    for (uint32_t i = 0; i <= index; i++)
        if (!publish_entry_take(&at, e))
            return false;
    return true;
}

/* The member of a shared route that was picked is not there: a QoS 1 message goes to another one. QoS 2 stays
 * where it was sent [MQTT-4.8.2-5]. */
static bool redispatch(struct mesh *m, struct fchunk *c, uint32_t index)
{
    struct publish_entry e;
    if (index >= c->pendings_n || !c->pendings[index] || !entry_at(c, index, &e) || !e.group.n || e.qos != 1)
        return false;
    struct message_in in = publish_entry_message(&e);
    struct msg *msg = msg_new(&in, m->wall_ms, 0);
    if (!msg)
        return false;
    msg->uid = e.uid;
    msg->id_age = e.id_age;
    struct redispatch *r = mem_alloc(sizeof *r + e.group.n + e.filter.n);
    *r = (struct redispatch){.msg = msg, .pending = fchunk_take(c, index), .not_peer = c->peer};
    r->filter_n = e.filter.n;
    r->group_n = e.group.n;
    bytes_put(bytes_put(r->text, e.filter), e.group);
    MESH_COUNT(m, SHARED_REDISPATCHED);
    mesh_call(m, c->shard, share_redispatch, redispatch_drop, r);
    return true;
}

/* The peer's store could not write. The peer keeps these in their places meanwhile, and here they become
 * debts: so their publishers need not know. */
static void owe_refused(struct mesh *m, struct fchunk *c, const struct rpc_run *run)
{
    struct fchunk *owed = mem_alloc(sizeof *owed);
    struct cursor at = cursor_of(bytes_of(frame_buf_body(c->frame), c->body_n));
    *owed = (struct fchunk){.frame = frame_buf_new(c->body_n),
                            .peer = c->peer,
                            .shard = c->shard,
                            .pendings = mem_zalloc(c->pendings_n * sizeof(struct pending *))};
    for (uint32_t i = 0; i < run->first + run->count && i < c->pendings_n; i++) {
        struct publish_entry e;
        const uint8_t *from = at.p;
        CHECK(publish_entry_take(&at, &e));
        if (i < run->first || !c->pendings[i] || !publish_entry_may_be_owed(&e))
            continue;
        owed->pendings[owed->count++] = fchunk_take(c, i);
        bytes_put(frame_buf_body(owed->frame) + owed->body_n, bytes_of(from, (size_t)(at.p - from)));
        owed->body_n += (uint32_t)(at.p - from);
    }
    owed->waits = owed->pendings_n = owed->count;
    chunk_return(m, owed);
}

bool forward_on_results(struct mesh *m, struct peer *p, struct bytes body)
{
    struct rpc_results r;
    if (!rpc_results_read(&r, body, m->arena))
        return false;
    for (uint32_t i = 0; i < r.n; i++) {
        const struct rpc_run *run = &r.runs[i];
        struct fchunk *c = chunk_find(p, run->seq);
        if (!c || run->first > c->count || run->count > c->count - run->first)
            continue; /* given up already */
        if (run->code == RC_IMPLEMENTATION_SPECIFIC && p->features & RPC_FEATURE_OWES_REFUSED)
            owe_refused(m, c, run);
        for (uint32_t k = run->first; k < run->first + run->count; k++) {
            if (run->code == RC_NO_MATCHING_SUBSCRIBERS && redispatch(m, c, k))
                continue;
            resolve(m, c, k, (enum reason)run->code);
        }
    }
    waits_trim(m, p);
    return true;
}

/* ---- trouble -------------------------------------------------------------------------------------- */

static void on_closed(struct mesh *m, void *arg)
{
    struct debts_order *o = arg;
    struct peer *p = m->peers[o->peer];
    if (p) {
        p->closing &= ~(1ull << o->shard);
        if (peer_is_reachable(p) && !p->leave_ms)
            forward_open(m, p);
    }
    free(o);
}

static void order_send(struct mesh *m, const struct peer *p, uint32_t shard,
                       void (*fn)(struct shard *sh, void *order))
{
    struct debts_order *o = mem_alloc(sizeof *o);
    *o = (struct debts_order){.peer = p->number, .shard = shard, .done = on_closed};
    mesh_call(m, shard, fn, free, o);
}

void forward_open(struct mesh *m, struct peer *p)
{
    for (uint32_t i = 0; i < m->shards_n; i++) {
        if ((p->open | p->closing) >> i & 1)
            continue;
        p->open |= 1ull << i;
        order_send(m, p, i, debts_here);
    }
}

void forward_close(struct mesh *m, struct peer *p)
{
    for (uint64_t open = p->open; open; open &= open - 1)
        order_send(m, p, (uint32_t)__builtin_ctzll(open), debts_away);
    p->closing |= p->open;
    p->closings++;
    p->open = 0;
}

void forward_give_up(struct mesh *m, struct peer *p)
{
    struct fchunk *c = p->waits;
    forward_close(m, p);
    p->waits = NULL;
    p->waits_end = &p->waits;
    while (c) {
        struct fchunk *next = c->next;
        chunk_return(m, c);
        c = next;
    }
}

void forward_forget(struct mesh *m, struct peer *p)
{
    for (uint32_t i = 0; i < m->shards_n; i++)
        order_send(m, p, i, debts_forget);
}

/* As debts they go behind older ones that it has refused. */
void forward_repeat(struct mesh *m, struct peer *p)
{
    for (const struct fchunk *c = p->waits; c; c = c->next)
        m->counters[MC_FORWARD_REPEATED] += c->waits;
    if (p->waits)
        forward_give_up(m, p);
}

/* All that waits is owed from now on, so that nothing is kept while something older is not. The connection
 * ends, too: then the peer expects again what it has not answered (forward_doubt.c). What it cannot have seen
 * from `late` on is taken out of the ring, and is not in doubt. */
static void give_up_late(struct mesh *m, struct peer *p, struct fchunk *late)
{
    if (p->wire)
        wire_close(p->wire, "no answer in time");
    marks_take_back(m, p, late->seq);
    for (struct fchunk *c = late; c; c = c->next) {
        m->counters[MC_FORWARD_TIMEOUTS] += c->waits;
        if (!link_blank(&p->link, c->seq, RPC_PUBLISHES))
            c->seq = 0;
    }
    forward_give_up(m, p);
}

/* Nobody waits for debts, and a narrow link would never carry one that has to begin anew all the time. */
static bool may_take_longer(const struct peer *p, const struct fchunk *c)
{
    return c->is_owed && p->wire && c->seq >= p->link.tx_acked;
}

void forward_step(struct mesh *m, struct peer *p)
{
    struct fchunk *c = p->waits;
    for (; c && may_take_longer(p, c); c = c->next)
        c->since_ms = m->now_ms;
    if (c && m->now_ms - c->since_ms >= m->conf.forward_ms)
        give_up_late(m, p, c);
}

void forward_drop(struct peer *p)
{
    while (p->waits) {
        struct fchunk *c = p->waits;
        p->waits = c->next;
        fchunk_drop(c);
    }
    p->waits_end = &p->waits;
}
