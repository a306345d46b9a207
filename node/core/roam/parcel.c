/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/parcel_i.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

struct parcel_order *parcel_order_new(struct bytes client_id)
{
    struct parcel_order *o = mem_zalloc(sizeof *o + client_id.n);
    o->client_id_n = client_id.n;
    bytes_put(o->client_id, client_id);
    return o;
}

void parcel_piece_free(struct parcel_piece *p)
{
    rpc_buf_fini(&p->body);
    free(p);
}

void parcels_init(struct parcels *p, uint32_t shard, uint32_t shards)
{
    *p = (struct parcels){0};
    got_init(&p->got, shard, shards);
    list_init(&p->moving);
    list_init(&p->resting);
}

static void got_add(struct shard *sh, const struct session *s, uint64_t flag, uint64_t uid)
{
    uidlog_add(&sh->parcels.got.log, s->number | flag, uid);
    if (s->is_recorded && uid)
        got_keep(&sh->parcels.got, s->number | flag, uid, &sh->persist.ops, &sh->persist.keep);
}

void parcel_got(struct shard *sh, const struct session *s, uint64_t uid)
{
    got_add(sh, s, 0, uid);
}

void parcel_got_there(struct shard *sh, const struct session *s, uint64_t uid)
{
    if (!parcel_has_got(sh, s, uid) || parcel_has_handed(sh, s, uid))
        parcel_got(sh, s, uid);
}

void parcel_got_lately(struct shard *sh, const struct session *s, uint64_t uid)
{
    uidlog_add(&sh->parcels.got.log, s->number, uid);
}

void parcel_handed(struct shard *sh, const struct session *s, uint64_t uid)
{
    got_add(sh, s, UIDLOG_HANDED, uid);
}

bool parcel_has_handed(const struct shard *sh, const struct session *s, uint64_t uid)
{
    return uidlog_has_handed(&sh->parcels.got.log, s->number, uid);
}

bool parcel_has_got(const struct shard *sh, const struct session *s, uint64_t uid)
{
    return uidlog_has(&sh->parcels.got.log, s->number, uid);
}

void parcels_fini(struct parcels *p)
{
    for (uint32_t i = 0; i < p->imports_n; i++)
        free(p->imports[i].client_id);
    free(p->imports);
    got_fini(&p->got);
    rpc_arena_free(p->arena);
}

struct parcel *parcel_new(struct session *s, const struct node_id *peer, uint64_t number, uint64_t token,
                          enum parcel_state state)
{
    struct parcel *p = mem_zalloc(sizeof *p);
    *p = (struct parcel){
        .session = s, .peer = *peer, .number = number, .token = token, .state = (uint8_t)state};
    list_push(&s->shard->parcels.moving, &p->link);
    p->older = s->parcel;
    s->parcel = p;
    s->is_leaving = state <= PARCEL_ADDRESS;
    if (s->is_leaving)
        wheel_stop(&s->timer);
    return p;
}

static void parcel_free_one(struct parcel *p)
{
    list_del(&p->link);
    for (uint32_t i = 0; i < p->held_n; i++) {
        msg_unref(p->held[i].msg);
        pending_drop(p->held[i].pending);
        free(p->held[i].ids);
    }
    free(p->held);
    uidset_fini(&p->recent);
    uidset_fini(&p->had);
    uidset_fini(&p->came);
    uidset_fini(&p->waits);
    uidset_fini(&p->taken);
    uidmax_fini(&p->newest);
    free(p->deferred);
    free(p);
}

void parcel_client_is_here(struct session *s)
{
    if (unlikely(s->parcel))
        s->parcel->claimed = s->stamp;
    for (struct parcel *p = s->parcel; p; p = p->older)
        p->is_used = true;
}

/* While a session arrives its stamp is that of the claim that it arrives for. */
uint64_t parcel_last_used(const struct session *s)
{
    if (!s)
        return 0;
    return s->parcel && s->parcel->state >= PARCEL_ARRIVING ? s->parcel->claimed : s->stamp;
}

/* The client is told of a new session when it comes again [MQTT-3.2.2-3]. Unless the one that it knows has
 * come by then: that counts as the newer one, but not after a clean start. */
void parcel_client_was_refused(struct session *s, uint64_t last_used)
{
    s->is_unheard = true;
    if (s->clean_start)
        return;
    s->stamp = last_used ? last_used : 1; /* 0 would say that nobody knows */
    if (s->parcel)
        s->parcel->claimed = s->stamp;
}

void parcel_free(struct parcel *p)
{
    while (p) {
        struct parcel *older = p->older;
        parcel_free_one(p);
        p = older;
    }
}

/* The store says that the session has left. */
static bool is_noted(const struct parcel *p)
{
    return parcel_is_address(p) || p->is_taken;
}

void parcel_session_ends(struct shard *sh, struct session *s)
{
    for (struct parcel *p = s->parcel; p; p = p->older) {
        for (uint32_t i = 0; i < p->held_n; i++) {
            parcel_held_done(sh, s, &p->held[i]);
            pending_release(sh, p->held[i].pending, RC_SUCCESS);
            p->held[i].pending = NULL;
        }
        parcel_in_ends(sh, p);
        parcel_out_ends(sh, p);
        if (is_noted(p))
            address_note(sh, s, false);
    }
    imports_end(sh, s);
}

static void unchain(struct parcel *p)
{
    struct parcel **at = &p->session->parcel;
    while (*at != p)
        at = &(*at)->older;
    *at = p->older;
}

void parcel_restart(struct parcel *p, struct parcel *old)
{
    p->recent = old->recent;
    p->waits = old->waits;
    p->taken = old->taken;
    p->newest = old->newest;
    p->held = old->held;
    p->held_n = old->held_n;
    p->held_cap = old->held_cap;
    p->deferred = old->deferred;
    p->caught_below = old->caught_below;
    p->is_open_again = old->is_open_again && p->is_address;
    p->is_older = old->is_older;
    p->unturned = old->unturned;
    p->came_at = old->came_at;
    p->came_end = old->came_end;
    old->recent = old->waits = old->taken = (struct uidset){0};
    old->newest = (struct uidmax){0};
    old->held = NULL;
    old->held_n = 0;
    old->deferred = NULL;
    unchain(old);
    parcel_free_one(old);
}

void parcel_drop(struct parcel *p)
{
    bool stays = p->state <= PARCEL_ADDRESS && !p->is_stored;
    if (is_noted(p))
        address_note(p->session->shard, p->session, false);
    struct session *s = p->session;
    CHECK(p->held_n == 0);
    unchain(p);
    s->is_leaving = s->parcel && s->parcel->state <= PARCEL_ADDRESS;
    parcel_free_one(p);
    if (!stays)
        return;
    if (!s->conn)
        session_timer_start(s);
    claim_tell_again(s); /* whoever was to get it has it not, or not all of it */
}

struct parcel *parcel_find(struct shard *sh, struct bytes client_id, const struct node_id *peer,
                           uint64_t number, enum parcel_state state)
{
    const struct session *s = session_find(sh, client_id);
    struct parcel *p = s ? s->parcel : NULL;
    while (p && !(p->number == number && p->state == state && node_id_eq(&p->peer, peer)))
        p = p->older;
    return p;
}

void parcel_break_off(struct shard *sh, struct bytes client_id, const struct node_id *peer, uint64_t number)
{
    struct parcel *p;
    while ((p = parcel_find(sh, client_id, peer, number, PARCEL_ARRIVING))) {
        p->is_broken = true;
        parcel_arrived(sh, p);
    }
    const struct session *s = session_find(sh, client_id);
    for (p = s ? s->parcel : NULL; p; p = p->older)
        p->is_broken |= p->state == PARCEL_ARRIVED && p->number == number && node_id_eq(&p->peer, peer);
}

struct parcel_news *parcel_news_new(enum parcel_told what, const struct node_id *peer, uint64_t number,
                                    struct bytes client_id)
{
    struct parcel_news *n = mem_zalloc(sizeof *n + client_id.n);
    n->what = what;
    n->order.peer = *peer;
    n->order.number = number;
    n->order.client_id_n = client_id.n;
    bytes_put(n->order.client_id, client_id);
    return n;
}

void parcel_tell(struct shard *sh, void *news)
{
    mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_PARCEL_TOLD, .arg = news});
}

void parcel_not_stored(struct shard *sh, const struct parcel_order *o)
{
    struct parcel *p = parcel_of(sh, o, PARCEL_ARRIVING);
    if (p)
        parcel_held_refuse(sh, p);
    struct parcel_news *n = parcel_news_new(PARCEL_KEPT, &o->peer, o->number, parcel_order_id(o));
    n->order.token = o->token;
    parcel_tell(sh, n);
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

void parcel_succeed(struct parcel *p, struct parcel *old)
{
    p->recent = old->recent;
    old->recent = (struct uidset){0};
    old->is_stored = true;
    if (old->state != PARCEL_ARRIVED)
        parcel_drop(old);
}

/* Nobody says that he has stored all of it. Up to CUT he may have, and has gone on with it. */
void parcel_settle_for(struct shard *sh, struct parcel *p)
{
    if (!p->is_taken) {
        parcel_drop(p);
        return;
    }
    p->ended_at = p->cut_at;
    address_rest(sh, p, p->cut_at);
}

/* It stays here, and goes where it is wanted else. */
static void stay(struct shard *sh, struct parcel *p)
{
    struct parcel_order *o = p->deferred;
    p->deferred = NULL;
    bool is_address = p->state == PARCEL_LEAVING && p->is_taken;
    parcel_settle_for(sh, p);
    if (is_address && address_is_done(p))
        address_end(sh, p);
    if (o)
        parcel_release(sh, o);
}

static void on_peer_gone(struct shard *sh, struct parcel *p, void *id)
{
    if (!node_id_eq(&p->peer, id))
        return;
    parcel_call_off(sh, p); /* the beginning may have gone into the new conversation */
    p->is_broken = p->state >= PARCEL_ARRIVING;
    if (parcel_is_address(p))
        address_rest(sh, p, 0);
    else if (p->state == PARCEL_LEAVING)
        stay(sh, p);
    else if (p->state == PARCEL_ARRIVING)
        parcel_arrived(sh, p);
}

void parcel_peer_gone(struct shard *sh, void *arg)
{
    each(sh, on_peer_gone, arg);
    list_each (l, &sh->parcels.resting) {
        struct parcel *p = container_of(l, struct parcel, link);
        p->is_broken |= p->state >= PARCEL_ARRIVING && node_id_eq(&p->peer, arg);
    }
    address_ask_all(sh, arg);
    imports_tell(sh, arg);
    free(arg);
}

static void on_tick(struct shard *sh, struct parcel *p, void *ctx)
{
    (void)ctx;
    if (p->state == PARCEL_ARRIVED && p->deferred && p->is_stored) {
        struct parcel_order *o = p->deferred;
        p->deferred = NULL;
        parcel_release(sh, o);
        return;
    }
    if (!p->until_ms || sh->now_ms < p->until_ms)
        return;
    if (p->state == PARCEL_ARRIVING) {
        parcel_arrived(sh, p); /* END does not come */
    } else if (p->state == PARCEL_ARRIVED &&
               p->unturned) { /* the holder may still relay, see parcel_turned() */
        list_del(&p->link);
        list_push(&sh->parcels.resting, &p->link);
    } else if (parcel_is_address(p)) {
        address_rest(sh, p, 0); /* and tries again */
    } else {
        parcel_call_off(sh, p);
        stay(sh, p); /* nobody takes it, or no doubles come any more */
    }
}

static void move_on(struct shard *sh, struct parcel *p, uint32_t ms)
{
    p->until_ms = sh->now_ms + ms;
    list_del(&p->link);
    list_push(&sh->parcels.moving, &p->link);
}

void parcel_await_end(struct shard *sh, struct parcel *p)
{
    p->last_ms = sh->now_ms + (p->hold_ms ? p->hold_ms : END_MS);
    parcel_put_off(sh, p);
}

/* A holder whose disk is full goes on relaying and never comes to END. */
void parcel_put_off(struct shard *sh, struct parcel *p)
{
    const bool is_arriving = p->state == PARCEL_ARRIVING;
    p->until_ms = sh->now_ms + (is_arriving ? END_MS : LATE_MS);
    if (is_arriving && p->last_ms && p->until_ms > p->last_ms)
        p->until_ms = p->last_ms;
}

/* Members that could not reach this node do so now. What they send waits until the old home has sent on what
 * they had sent there, and has deleted the session. */
static void open_again(struct shard *sh, struct parcel *p)
{
    if (session_is_leaving(p->session) || p->deferred) /* who waits for it waits no longer for that */
        return;
    p->state = PARCEL_ARRIVING;
    p->is_merging = p->is_open_again = true;
    p->is_stored = false;
    move_on(sh, p, END_MS);
    parcel_await_end(sh, p);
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
        before |= p->unturned;
        p->unturned = o->members & ~o->turned;
        if (!p->unturned && p->state == PARCEL_ARRIVED)
            move_on(sh, p, LATE_MS);
    }
    if (before & o->turned)
        open_again(sh, newest);
    free(arg);
}

/* It is heard before the old home is told that it has turned. */
void parcel_hear(struct shard *sh, const struct session *s, uint32_t peer)
{
    const struct parcel *by = s->parcel;
    while (by && !(by->unturned >> peer & 1))
        by = by->older;
    if (!by)
        return;
    struct parcel *newest = NULL;
    for (struct parcel *p = s->parcel; p; p = p->older) {
        if (p->state <= PARCEL_ADDRESS || !node_id_eq(&p->peer, &by->peer))
            continue;
        newest = newest ? newest : p;
        p->unturned &= ~(1ull << peer);
    }
    if (newest)
        open_again(sh, newest);
}

static void check_one(const struct parcel *p)
{
    const struct session *s = p->session;
    const struct parcel *newest = s->parcel, *at = newest;
    while (at && at != p)
        at = at->older;
    CHECK(at == p);
    CHECK(s->is_leaving == (newest->state <= PARCEL_ADDRESS));
    CHECK(!s->is_leaving || !s->conn); /* a client is never served where its session has left */
    CHECK(p == newest || p->state >= PARCEL_ARRIVING);
    CHECK(p == newest || !s->is_leaving || p->state == PARCEL_ARRIVED); /* all of it leaves */
    CHECK(p->held_n == 0 || p->state == PARCEL_ARRIVING);
    CHECK(!p->is_resting || p->state == PARCEL_ADDRESS);
    CHECK(!p->is_ended || p->is_taken);
    CHECK(!p->is_taken || p->is_cut);
    CHECK(!p->is_broken || p->until_ms); /* what does not come is not waited for without end */
}

void parcels_check(const struct shard *sh)
{
    const struct list *const lists[] = {&sh->parcels.moving, &sh->parcels.resting};
    for (unsigned i = 0; i < array_len(lists); i++)
        list_each (l, lists[i])
            check_one(container_of(l, struct parcel, link));
}

void parcels_tick(struct shard *sh)
{
    each(sh, on_tick, NULL);
    addresses_tick(sh);
    imports_tick(sh);
    parcels_flush(sh);
    CHECK_ALL(parcels_check(sh));
}
