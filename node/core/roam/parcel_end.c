/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/address.h"
#include "node/core/roam/import.h"
#include "node/core/roam/parcel_i.h"
#include "node/core/session/persist.h"

#include "proto/base/check.h"

#include <stdlib.h>

/* How a move ends when the exchange does not end it: with its session, with the other node, or by time. */

/* The store says that the session has left. */
static bool is_noted(const struct parcel *p)
{
    return parcel_is_address(p) || p->out.step >= LEAVE_TAKEN;
}

void parcel_drop(struct parcel *p)
{
    if (is_noted(p))
        address_note(p->session->shard, p->session, false);
    struct session *s = p->session;
    CHECK(p->in.held_n == 0);
    parcel_remove(p);
    s->is_leaving = s->parcel && s->parcel->state <= PARCEL_ADDRESS;
}

void parcel_keep(struct parcel *p)
{
    struct session *s = p->session;
    CHECK(p->state <= PARCEL_ADDRESS);
    parcel_drop(p);
    persist_session(s); /* its time counts again */
    if (!s->conn)
        session_timer_start(s);
    claim_tell_again(s); /* whoever was to get it has it not, or not all of it */
}

void parcel_succeed(struct parcel *p, struct parcel *old)
{
    p->recent = old->recent;
    old->recent = (struct uidset){0};
    if (old->state == PARCEL_ARRIVED)
        old->in.is_stored = true;
    else
        parcel_drop(old);
}

/* Nobody says that he has stored all of it. Up to CUT he may have, and has gone on with it. */
void parcel_settle_for(struct shard *sh, struct parcel *p)
{
    if (p->out.step < LEAVE_TAKEN) {
        parcel_keep(p);
        return;
    }
    p->out.ended_at = p->out.cut_at;
    address_rest(sh, p, p->out.cut_at);
}

static struct parcel_order *deferred_take(struct parcel *p)
{
    struct parcel_order *o = p->deferred;
    p->deferred = NULL;
    return o;
}

void parcel_release_deferred(struct shard *sh, struct parcel *p)
{
    if (p->deferred)
        parcel_release(sh, deferred_take(p));
}

/* Nothing more comes of it: the session goes where it is wanted else. */
static void finish(struct shard *sh, struct parcel *p)
{
    struct parcel_order *o = deferred_take(p);
    const bool has_left = p->out.step >= LEAVE_TAKEN;
    if (p->state == PARCEL_LEAVING)
        parcel_settle_for(sh, p);
    else
        parcel_drop(p);
    if (has_left && address_is_done(p))
        address_end(sh, p);
    if (o)
        parcel_release(sh, o);
}

void parcel_session_ends(struct shard *sh, struct session *s)
{
    for (struct parcel *p = s->parcel; p; p = p->older) {
        for (uint32_t i = 0; i < p->in.held_n; i++) {
            parcel_held_done(sh, s, &p->in.held[i]);
            pending_release(sh, p->in.held[i].pending, RC_SUCCESS);
            p->in.held[i].pending = NULL;
        }
        parcel_in_ends(sh, p);
        parcel_out_ends(sh, p);
        if (is_noted(p))
            address_note(sh, s, false);
    }
    imports_end(sh, s);
}

/* ---- all of a shard ------------------------------------------------------------------------------- */

void parcels_init(struct parcels *p, uint32_t shard, uint32_t shards)
{
    *p = (struct parcels){0};
    got_init(&p->got, shard, shards);
    imports_init(p);
    list_init(&p->moving);
    list_init(&p->resting);
}

void parcels_fini(struct parcels *p)
{
    imports_fini(p);
    got_fini(&p->got);
    rpc_arena_free(p->arena);
}

/* Steps through all, while one that is looked at may end others. */
static void each(struct shard *sh, void (*fn)(struct shard *sh, struct parcel *p, void *ctx), void *ctx)
{
    struct list todo, *l;
    list_init(&todo);
    list_splice(&todo, &sh->parcels.moving);
    while ((l = list_pop(&todo))) {
        list_push(&sh->parcels.moving, l);
        fn(sh, container_of(l, struct parcel, link), ctx);
    }
}

static void on_peer_gone(struct shard *sh, struct parcel *p, void *id)
{
    if (!node_id_eq(&p->peer, id))
        return;
    parcel_call_off(sh, p); /* the beginning may have gone into the new conversation */
    p->in.is_broken = p->state >= PARCEL_ARRIVING;
    if (parcel_is_address(p))
        address_rest(sh, p, 0);
    else if (p->state == PARCEL_LEAVING)
        finish(sh, p);
    else if (p->state == PARCEL_ARRIVING)
        parcel_arrived(sh, p);
}

void parcel_peer_gone(struct shard *sh, void *arg)
{
    each(sh, on_peer_gone, arg);
    list_each (l, &sh->parcels.resting) {
        struct parcel *p = container_of(l, struct parcel, link);
        p->in.is_broken |= p->state >= PARCEL_ARRIVING && node_id_eq(&p->peer, arg);
    }
    address_ask_all(sh, arg);
    imports_tell(sh, arg);
    free(arg);
}

static void on_tick(struct shard *sh, struct parcel *p, void *ctx)
{
    (void)ctx;
    if (p->state == PARCEL_ARRIVED && p->deferred && parcel_may_go_on(p)) {
        parcel_release_deferred(sh, p);
        return;
    }
    if (!p->until_ms || sh->now_ms < p->until_ms)
        return;
    if (p->state == PARCEL_ARRIVING) {
        parcel_arrived(sh, p); /* END does not come */
    } else if (p->state == PARCEL_ARRIVED && p->in.unturned) {
        parcel_rest(p); /* the holder may still relay, see parcel_turned() */
    } else if (parcel_is_address(p)) {
        address_rest(sh, p, 0); /* and tries again */
    } else {
        parcel_call_off(sh, p);
        finish(sh, p); /* nobody takes it, or no doubles come any more */
    }
}

void parcels_tick(struct shard *sh)
{
    each(sh, on_tick, NULL);
    addresses_tick(sh);
    imports_tick(sh);
    parcels_flush(sh);
    CHECK_ALL(parcels_check(sh));
}
