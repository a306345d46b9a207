/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/parcel_i.h"
#include "node/core/session/persist.h"

#include <stdlib.h>

/* The claimant: the pieces of a session that comes from another node, and what its holder is told. */

/* The batch was lost: the session is in the next one, which no CONNECT waits for. */
static void on_lost(struct shard *sh, void *arg)
{
    const struct parcel_news *n = arg;
    if (n->what == PARCEL_READY)
        parcel_not_stored(sh, &n->order);
}

static void ready_when_stored(struct shard *sh, void *arg)
{
    struct parcel_news *n = arg;
    struct parcel *p = n->what == PARCEL_STORED ? parcel_of(sh, &n->order, PARCEL_ARRIVED) : NULL;
    parcel_tell(sh, n);
    if (!p)
        return;
    p->is_stored = true;
    if (p->deferred) {
        struct parcel_order *o = p->deferred;
        p->deferred = NULL;
        parcel_release(sh, o);
    }
}

static void tell_when_stored(struct shard *sh, const struct parcel *p, enum parcel_told what)
{
    struct parcel_news *n = parcel_news_new(what, &p->peer, p->number, session_id(p->session));
    n->order.token = p->token;
    n->order.is_address = p->is_address;
    n->order.stamp = p->claim;
    if (what == PARCEL_READY && sh->persist.has_failed) /* nor may the next commit be for a while */
        parcel_not_stored(sh, &n->order);
    persist_call(sh, ready_when_stored, on_lost, n);
}

void parcel_in_ends(struct shard *sh, const struct parcel *p)
{
    if (p->state == PARCEL_ARRIVING || (p->state == PARCEL_ARRIVED && !p->is_stored))
        tell_when_stored(sh, p, PARCEL_STORED);
    if (p->state == PARCEL_ARRIVING && !p->is_cut) /* a CONNECT may wait for the rest */
        tell_when_stored(sh, p, PARCEL_KEPT);
}

static void cut_take(struct shard *sh, struct parcel *p, const struct parcel_in *in,
                     const struct rpc_parcel *m)
{
    struct session *s = p->session;
    if (p->is_cut)
        return;
    for (uint32_t i = p->is_moot ? 0 : m->got_n; i-- > 0;) { /* the oldest first */
        if (parcel_is_elsewhere(p, m->got[i]))
            continue;
        uidset_add(&p->had, m->got[i]);
        uidset_add(&s->parcel->recent, m->got[i]); /* another copy may still bring it */
        parcel_got_there(sh, s, m->got[i]);
    }
    p->is_cut = true;
    p->hold_ms = in->hold_ms;
    parcel_await_end(sh, p);
    parcel_back_until(p, p->back_below);
    address_drop_doubles(p);
    address_go_behind(p);
    if (session_is_persistent(s))
        persist_touch(s);
    import_note(sh, p);
    tell_when_stored(sh, p, PARCEL_READY);
}

static void all_told(struct shard *sh, struct parcel *p)
{
    p->is_stored = false;
    import_note(sh, p);
    tell_when_stored(sh, p, PARCEL_STORED);
}

/* With END the holder waits to hear that all of it is stored. */
static void arrive(struct shard *sh, struct parcel *p, bool has_end)
{
    if (!p->is_cut) { /* what has come counts */
        address_drop_doubles(p);
        address_go_behind(p);
    }
    p->state = PARCEL_ARRIVED;
    p->is_stored = true;
    p->until_ms = sh->now_ms + LATE_MS;
    struct held_messages held = parcel_held_append(sh, p);
    if (has_end)
        all_told(sh, p);
    claim_tell_again(p->session); /* whoever claimed it may not have waited */
    if (p->session->conn)
        session_pump(p->session);
    parcel_held_answer(sh, held);
}

void parcel_arrived(struct shard *sh, struct parcel *p)
{
    arrive(sh, p, false);
}

void parcel_is_all(struct shard *sh, struct parcel *p)
{
    if (!p->is_cut) /* a CONNECT may wait for it */
        tell_when_stored(sh, p, PARCEL_READY);
    parcel_arrived(sh, p);
}

static void end_take(struct shard *sh, struct parcel *p)
{
    if (p->state == PARCEL_ARRIVING && !p->is_open_again)
        arrive(sh, p, true);
    else
        all_told(sh, p);
}

/* ---- pieces --------------------------------------------------------------------------------------- */

static void messages_take(struct shard *sh, struct parcel *p, const struct parcel_in *in,
                          const struct rpc_parcel *m)
{
    const struct session *s = p->session;
    uint64_t at = s->q ? s->q->next : 1;
    if (at != p->came_end)
        p->came_at = at;
    if (!parcel_messages_take(sh, p, m, in->skew.ahead_ms))
        LOG(sh->node->conf.log, LOG_ERROR, "cluster malformed message of a session taken over");
    p->came_end = s->q ? s->q->next : 1;
}

/* Of theirs, or of ours, which was on its way there. */
static void none_take(struct shard *sh, const struct parcel_in *in, const struct rpc_parcel *m,
                      struct parcel *theirs)
{
    if (!m->is_refused) {
        if (theirs)
            parcel_called_off(sh, theirs);
        if (m->stamp)
            import_is_back(sh, &in->from, m->number, m->stamp);
        return;
    }
    struct parcel *ours = parcel_find(sh, m->client_id, &in->from, m->number, PARCEL_LEAVING);
    if (ours)
        parcel_refused(sh, ours);
}

static void piece_take(struct shard *sh, const struct parcel_in *in, const struct rpc_parcel *m)
{
    struct parcel *p = parcel_find(sh, m->client_id, &in->from, m->number, PARCEL_ARRIVING);
    if (!p) /* it took too long, or more has come to the holder since the end */
        p = parcel_find(sh, m->client_id, &in->from, m->number, PARCEL_ARRIVED);
    if (!p && m->number && m->kind != RPC_PARCEL_BEGIN && m->kind != RPC_PARCEL_NONE) {
        parcel_refuse(sh, &in->from, m); /* the session has gone on without it: the holder asks where it is */
        return;
    }
    if (p && p->is_broken) /* there is a gap before it: the holder has all of it, and sends it again */
        p = NULL;
    switch (m->kind) {
    case RPC_PARCEL_BEGIN:
        parcel_begin(sh, in, m);
        break;
    case RPC_PARCEL_QUEUE:
    case RPC_PARCEL_MORE:
        if (p)
            messages_take(sh, p, in, m);
        break;
    case RPC_PARCEL_CUT:
        if (p)
            cut_take(sh, p, in, m);
        break;
    case RPC_PARCEL_END:
        if (p)
            end_take(sh, p);
        break;
    case RPC_PARCEL_NONE:
        none_take(sh, in, m, p);
        break;
    case RPC_PARCEL_KINDS:
        break;
    }
}

void parcel_take(struct shard *sh, void *arg)
{
    struct parcel_in *in = arg;
    struct rpc_parcel m;
    if (!sh->parcels.arena)
        sh->parcels.arena = rpc_arena_new();
    rpc_arena_reset(sh->parcels.arena);
    if (rpc_parcel_read(&m, bytes_of(in->body, in->n), sh->parcels.arena))
        piece_take(sh, in, &m);
    free(in);
}
