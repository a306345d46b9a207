/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"

#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/rpc/publish_entry.h"

#include <stdlib.h>

/* Publishes on their way to the local sessions of a peer. A chunk with entries that somebody waits for is
 * kept until each has its answer, or is settled without one.
 *
 * Clean sessions end with their node, so a message for them is as safe in the link's ring as it is there: its
 * publisher is told success. If the peer may have persistent local sessions, the publisher is told a failure,
 * and the message may still arrive. */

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

/* A QoS 1 message for a member of a shared route may go to another one. QoS 2 stays where it was sent
 * [MQTT-4.8.2-5]. */
static bool may_redispatch(const struct publish_entry *e)
{
    return e->group.n && e->qos == 1;
}

static void redispatch(struct mesh *m, struct fchunk *c, uint32_t index, const struct publish_entry *e,
                       enum reason otherwise)
{
    struct message_in in = publish_entry_message(e);
    struct msg *msg = msg_new(&in, m->wall_ms, 0);
    if (!msg) {
        resolve(m, c, index, RC_IMPLEMENTATION_SPECIFIC);
        return;
    }
    msg->uid = e->uid;
    msg->id_age = e->id_age;
    struct redispatch *r = mem_alloc(sizeof *r + e->group.n + e->filter.n);
    *r = (struct redispatch){.msg = msg,
                             .pending = fchunk_take(c, index),
                             .not_peer = c->peer,
                             .otherwise = (uint8_t)otherwise,
                             .filter_n = e->filter.n,
                             .group_n = e->group.n};
    bytes_put(bytes_put(r->text, e->filter), e->group);
    MESH_COUNT(m, SHARED_REDISPATCHED);
    mesh_call(m, c->shard, share_redispatch, redispatch_drop, r);
}

/* Whether a QoS 1 entry for a shared subscription goes on waiting, or goes to another member. */
enum shared_fate { SHARED_WAIT, SHARED_REDISPATCH };

/* Ends the wait for the entries from `first` to before `end`. */
static void entries_settle(struct mesh *m, struct fchunk *c, uint32_t first, uint32_t end, enum reason code,
                           enum shared_fate shared)
{
    struct cursor at = cursor_of(bytes_of(frame_buf_body(c->frame), c->body_n));
    for (uint32_t i = 0; i < end && i < c->pendings_n && c->waits; i++) {
        struct publish_entry e;
        CHECK(publish_entry_take(&at, &e));
        if (i < first || !c->pendings[i])
            continue;
        if (!may_redispatch(&e))
            resolve(m, c, i, code);
        else if (shared == SHARED_REDISPATCH)
            redispatch(m, c, i, &e, code >= RC_UNSPECIFIED_ERROR ? code : RC_SUCCESS);
    }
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
            continue;                                /* given up already */
        if (run->code == RC_NO_MATCHING_SUBSCRIBERS) /* the member that was picked is gone */
            entries_settle(m, c, run->first, run->first + run->count, run->code, SHARED_REDISPATCH);
        for (uint32_t k = run->first; k < run->first + run->count; k++)
            resolve(m, c, k, (enum reason)run->code);
    }
    waits_trim(m, p);
    return true;
}

/* ---- without an answer ---------------------------------------------------------------------------- */

static void chunk_give_up(struct mesh *m, const struct peer *p, struct fchunk *c)
{
    const bool is_lost = p && routes_sync_has_persistent(m, p);
    entries_settle(m, c, 0, c->count, is_lost ? RC_UNSPECIFIED_ERROR : RC_SUCCESS, SHARED_REDISPATCH);
}

/* No publisher waits for clean sessions behind a link that is down. */
static void chunk_on_unlink(struct mesh *m, const struct peer *p, struct fchunk *c)
{
    if (!routes_sync_has_persistent(m, p))
        entries_settle(m, c, 0, c->count, RC_SUCCESS, SHARED_WAIT);
}

void forward_send(struct mesh *m, struct fchunk *c)
{
    struct peer *p = m->peers[c->peer];
    if (!peer_is_live(p)) {
        chunk_give_up(m, p, c);
        fchunk_free(c);
        return;
    }
    c->since_ms = m->now_ms;
    p->forwarded += c->count;
    m->counters[MC_FORWARDED] += c->count;
    frame_buf_seal(c->frame, RPC_PUBLISHES, c->body_n);
    c->seq = link_push(&p->link, frame_buf_ref(c->frame));
    peer_mark_dirty(m, p);
    if (!p->wire)
        chunk_on_unlink(m, p, c);
    if (c->waits)
        waits_push(p, c);
    else
        fchunk_free(c);
}

void forward_on_unlink(struct mesh *m, struct peer *p)
{
    for (struct fchunk *c = p->waits; c; c = c->next)
        chunk_on_unlink(m, p, c);
    waits_trim(m, p);
}

void forward_give_up(struct mesh *m, struct peer *p)
{
    for (struct fchunk *c = p->waits; c; c = c->next)
        chunk_give_up(m, p, c);
    waits_trim(m, p);
}

static void on_dropped(struct shard *sh, void *count)
{
    sh->counters.v[C_DROPPED_DEBTS_FULL] += *(uint64_t *)count;
    free(count);
}

void forward_count_dropped(struct mesh *m, const struct peer *p)
{
    uint64_t count = 0;
    for (uint64_t seq = p->link.tx_acked; seq < p->link.tx_next; seq++) {
        struct frame_buf *f = p->link.ring[seq & p->link.mask];
        if (f->b[RPC_FRAME_HEADER_N - 1] != RPC_PUBLISHES)
            continue;
        struct cursor at = cursor_of(bytes_of(frame_buf_body(f), f->n - RPC_FRAME_HEADER_N));
        for (struct publish_entry e; publish_entry_take(&at, &e);)
            count += !may_redispatch(&e);
    }
    if (count)
        mesh_call(m, 0, on_dropped, free, mem_dup(&count, sizeof count));
}

void forward_step(struct mesh *m, struct peer *p)
{
    for (struct fchunk *c = p->waits; c && m->now_ms - c->since_ms >= m->conf.forward_ms; c = c->next) {
        m->counters[MC_FORWARD_TIMEOUTS] += c->waits;
        chunk_give_up(m, p, c);
    }
    waits_trim(m, p);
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
