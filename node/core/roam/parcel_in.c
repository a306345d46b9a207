/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/import.h"
#include "node/core/roam/parcel_i.h"
#include "node/core/roam/parcel_queue.h"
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
    for (struct parcel *at = p; at; at = at->older) /* the holder may have begun once more meanwhile */
        at->in.is_stored |=
            at->state == PARCEL_ARRIVED && at->number == p->number && node_id_eq(&at->peer, &p->peer);
    parcel_release_deferred(sh, p);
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

bool parcel_may_go_on(const struct parcel *p)
{
    return p->in.is_stored || (p->state == PARCEL_ARRIVED && p->session->shard->persist.has_failed);
}

void parcel_in_ends(struct shard *sh, const struct parcel *p)
{
    if (p->state == PARCEL_ARRIVING || (p->state == PARCEL_ARRIVED && !p->in.is_stored))
        tell_when_stored(sh, p, PARCEL_STORED);
    if (p->state == PARCEL_ARRIVING && !p->in.is_cut) /* a CONNECT may wait for the rest */
        tell_when_stored(sh, p, PARCEL_KEPT);
}

/* A holder whose disk is full goes on relaying and never comes to END. */
void parcel_put_off(struct shard *sh, struct parcel *p)
{
    const bool is_arriving = p->state == PARCEL_ARRIVING;
    p->until_ms = sh->now_ms + (is_arriving ? END_MS : LATE_MS);
    if (is_arriving && p->in.last_ms && p->until_ms > p->in.last_ms)
        p->until_ms = p->in.last_ms;
}

/* From now on what comes directly is held aside until END, or until the holder has been silent for too long.
 */
static void await_end(struct shard *sh, struct parcel *p)
{
    p->in.last_ms = sh->now_ms + p->in.hold_ms;
    parcel_put_off(sh, p);
}

static void cut_take(struct shard *sh, struct parcel *p, const struct rpc_parcel *m)
{
    struct session *s = p->session;
    if (p->in.is_cut)
        return;
    for (uint32_t i = p->in.is_moot ? 0 : m->got_n; i-- > 0;) { /* the oldest first */
        if (parcel_is_elsewhere(p, m->got[i]))
            continue;
        uidset_add(&p->in.had, m->got[i]);
        uidset_add(&s->parcel->recent, m->got[i]); /* another copy may still bring it */
        parcel_got_there(sh, s, m->got[i]);
    }
    p->in.is_cut = true;
    await_end(sh, p);
    parcel_back_until(p, p->in.back_below);
    parcel_doubles_drop(p);
    parcel_go_behind(p);
    if (session_is_persistent(s))
        persist_touch(s);
    import_note(sh, p);
    tell_when_stored(sh, p, PARCEL_READY);
}

static void all_told(struct shard *sh, struct parcel *p)
{
    p->in.is_stored = false;
    import_note(sh, p);
    tell_when_stored(sh, p, PARCEL_STORED);
}

/* With END the holder waits to hear that all of it is stored. */
static void arrive(struct shard *sh, struct parcel *p, bool has_end)
{
    if (!p->in.is_cut) { /* what has come counts */
        parcel_doubles_drop(p);
        parcel_go_behind(p);
        parcel_ids_skip(p);
    }
    parcel_state_set(p, PARCEL_ARRIVED);
    p->in.is_stored = true;
    parcel_put_off(sh, p);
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
    if (!p->in.is_cut) /* a CONNECT may wait for it */
        tell_when_stored(sh, p, PARCEL_READY);
    parcel_arrived(sh, p);
}

static void end_take(struct shard *sh, struct parcel *p)
{
    if (p->state == PARCEL_ARRIVING && !p->in.is_open_again)
        arrive(sh, p, true);
    else
        all_told(sh, p);
}

/* ---- members that turn late ------------------------------------------------------------------------ */

/* Members that could not reach this node do so now. What they send waits until the old home has sent on what
 * they had sent there, and has deleted the session. */
static void open_again(struct shard *sh, struct parcel *p)
{
    if (session_is_leaving(p->session) || p->deferred) /* who waits for it waits no longer for that */
        return;
    parcel_state_set(p, PARCEL_ARRIVING);
    p->in.is_merging = p->in.is_open_again = true;
    p->in.is_stored = false;
    parcel_wake(p);
    await_end(sh, p);
}

void parcel_turned(struct shard *sh, void *arg)
{
    const struct parcel_order *o = arg;
    const struct session *s = session_find(sh, parcel_order_id(o));
    struct parcel *newest = NULL; /* of those from there */
    uint64_t before = 0;
    for (struct parcel *p = s ? s->parcel : NULL; p; p = p->older) {
        if (p->state <= PARCEL_ADDRESS || !node_id_eq(&p->peer, &o->peer))
            continue;
        newest = newest ? newest : p;
        before |= p->in.unturned;
        p->in.unturned = o->members & ~o->turned;
        if (!p->in.unturned && p->state == PARCEL_ARRIVED) {
            parcel_wake(p);
            parcel_put_off(sh, p);
        }
    }
    if (before & o->turned)
        open_again(sh, newest);
    free(arg);
}

/* It is heard before the old home is told that it has turned. */
void parcel_hear(struct shard *sh, const struct session *s, uint32_t peer)
{
    const struct parcel *by = s->parcel;
    while (by && !(by->in.unturned >> peer & 1))
        by = by->older;
    if (!by)
        return;
    struct parcel *newest = NULL;
    for (struct parcel *p = s->parcel; p; p = p->older) {
        if (p->state <= PARCEL_ADDRESS || !node_id_eq(&p->peer, &by->peer))
            continue;
        newest = newest ? newest : p;
        p->in.unturned &= ~(1ull << peer);
    }
    if (newest)
        open_again(sh, newest);
}

/* ---- pieces --------------------------------------------------------------------------------------- */

static void messages_take(struct shard *sh, struct parcel *p, const struct parcel_in *in,
                          const struct rpc_parcel *m)
{
    const struct session *s = p->session;
    uint64_t at = s->q ? s->q->next : 1;
    if (at != p->in.came_end)
        p->in.came_at = at;
    if (!parcel_messages_take(sh, p, m, in->skew.ahead_ms))
        LOG(sh->node->conf.log, LOG_ERROR, "cluster malformed message of a session taken over");
    p->in.came_end = s->q ? s->q->next : 1;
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
    if (p && p->in.is_broken) /* there is a gap before it: the holder has all of it, and sends it again */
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
            cut_take(sh, p, m);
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
