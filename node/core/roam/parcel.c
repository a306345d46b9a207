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

void parcel_state_set(struct parcel *p, enum parcel_state state)
{
    CHECK((p->state <= PARCEL_ADDRESS) == (state <= PARCEL_ADDRESS)); /* it never changes sides */
    p->state = (uint8_t)state;
    p->out.step = LEAVE_COPYING;
    p->out.is_end_due = false;
}

void parcel_wake(struct parcel *p)
{
    list_del(&p->link);
    list_push(&p->session->shard->parcels.moving, &p->link);
    p->out.is_resting = false;
}

void parcel_rest(struct parcel *p)
{
    list_del(&p->link);
    list_push(&p->session->shard->parcels.resting, &p->link);
    p->out.is_resting = p->state == PARCEL_ADDRESS;
}

static void parcel_free_one(struct parcel *p)
{
    list_del(&p->link);
    for (uint32_t i = 0; i < p->in.held_n; i++) {
        msg_unref(p->in.held[i].msg);
        pending_drop(p->in.held[i].pending);
        free(p->in.held[i].ids);
    }
    free(p->in.held);
    uidset_fini(&p->recent);
    uidset_fini(&p->in.had);
    uidset_fini(&p->in.came);
    uidset_fini(&p->in.waits);
    uidset_fini(&p->in.taken);
    uidmax_fini(&p->in.newest);
    uidmax_fini(&p->in.queued);
    free(p->deferred);
    free(p);
}

void parcel_client_is_here(struct session *s)
{
    if (unlikely(s->parcel))
        s->parcel->in.claimed = s->stamp;
    for (struct parcel *p = s->parcel; p; p = p->older)
        p->in.is_used = true;
}

/* While a session arrives its stamp is that of the claim that it arrives for. */
uint64_t parcel_last_used(const struct session *s)
{
    if (!s)
        return 0;
    return s->parcel && s->parcel->state >= PARCEL_ARRIVING ? s->parcel->in.claimed : s->stamp;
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
        s->parcel->in.claimed = s->stamp;
}

void parcel_free(struct parcel *p)
{
    while (p) {
        struct parcel *older = p->older;
        parcel_free_one(p);
        p = older;
    }
}

void parcel_remove(struct parcel *p)
{
    struct parcel **at = &p->session->parcel;
    while (*at != p)
        at = &(*at)->older;
    *at = p->older;
    parcel_free_one(p);
}

void parcel_restart(struct parcel *p, struct parcel *old)
{
    p->recent = old->recent;
    p->in.waits = old->in.waits;
    p->in.taken = old->in.taken;
    p->in.newest = old->in.newest;
    p->in.queued = old->in.queued;
    parcel_held_gather(p, old);
    p->deferred = old->deferred;
    p->in.caught_below = old->in.caught_below;
    p->in.is_open_again = old->in.is_open_again && p->is_address;
    p->in.is_older = old->in.is_older;
    p->in.unturned = old->in.unturned;
    p->in.came_at = old->in.came_at;
    p->in.came_end = old->in.came_end;
    old->recent = old->in.waits = old->in.taken = (struct uidset){0};
    old->in.newest = old->in.queued = (struct uidmax){0};
    old->deferred = NULL;
    parcel_remove(old);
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
        p->in.is_broken = true;
        parcel_arrived(sh, p);
    }
    const struct session *s = session_find(sh, client_id);
    for (p = s ? s->parcel : NULL; p; p = p->older)
        p->in.is_broken |= p->state == PARCEL_ARRIVED && p->number == number && node_id_eq(&p->peer, peer);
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
    CHECK(p->in.held_n == 0 || p->state == PARCEL_ARRIVING);
    CHECK(!p->out.is_resting || p->state == PARCEL_ADDRESS);
    CHECK(p->out.step == LEAVE_COPYING || p->state == PARCEL_LEAVING);
    CHECK(!p->in.is_broken || p->until_ms); /* what does not come is not waited for without end */
}

void parcels_check(const struct shard *sh)
{
    const struct list *const lists[] = {&sh->parcels.moving, &sh->parcels.resting};
    for (unsigned i = 0; i < array_len(lists); i++)
        list_each (l, lists[i])
            check_one(container_of(l, struct parcel, link));
}
