/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/conn_i.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/parcel_i.h"
#include "node/core/session/queue_disk.h"
#include "node/core/subscribe.h"
#include "node/core/session/will.h"
#include "node/kit/patience.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* What stays where a session was. */

/* ---- the session comes back ------------------------------------------------------------------------ */

/* A session that was handed over, but not deleted here because the other node died or was cut off, comes back
 * from there. What was imported there still has our numbers. So ours are not appended once more: those that
 * come are still to be sent, in the state that the other node left them in; those that do not are done. */

/* The slot, unless it is over or in flight on a connection of ours. */
static struct slot *slot_of(struct session *s, uint64_t seq)
{
    struct sendq *q = s->q;
    if (seq < sendq_low(q) || seq >= q->next || (s->conn && seq < q->sent) || !queue_fetch(s, seq))
        return NULL;
    struct slot *slot = ring_at(&q->win, seq);
    return slot->state == SLOT_DONE ? NULL : slot;
}

/* It is no longer one that was never sent; who waits need not wait longer. */
static void slot_start(struct session *s, struct slot *slot)
{
    struct pending *w = slot->pending;
    if (slot->state == SLOT_READY)
        sendq_count_out(s->q, slot);
    slot->pending = NULL;
    pending_release(s->shard, w, RC_SUCCESS);
    persist_touch(s);
}

static void slot_hand(struct session *s, struct slot *slot)
{
    if (slot->msg)
        parcel_handed(s->shard, s, slot->msg->uid);
    slot_start(s, slot);
}

void parcel_hand(struct session *s, uint64_t from, uint64_t end)
{
    uint64_t low = s->q ? sendq_low(s->q) : end;
    for (uint64_t seq = from > low ? from : low; seq < end && seq < s->q->next; seq++) {
        struct slot *slot = slot_of(s, seq);
        if (!slot)
            continue;
        slot_hand(s, slot);
        sendq_done(s->q, seq);
    }
}

void parcel_give_up(struct session *s, uint64_t end)
{
    struct sendq *q = s->q;
    for (uint64_t seq = q ? sendq_low(q) : end; seq < end && seq < q->next; seq++) {
        if (!queue_fetch(s, seq))
            break;
        q->sent = q->sent > seq ? q->sent : seq + 1;
        struct slot *slot = ring_at(&q->win, seq);
        if (slot->state != SLOT_DONE)
            slot_hand(s, slot);
        sendq_done(q, seq);
    }
}

void parcel_back_until(struct parcel *p, uint64_t seq)
{
    struct session *s = p->session;
    uint64_t end = seq < p->back_below ? seq : p->back_below;
    if (!s->q)
        return;
    if (p->back_at < sendq_low(s->q))
        p->back_at = sendq_low(s->q);
    for (; p->back_at < end && p->back_at < s->q->next; p->back_at++) {
        struct slot *slot = slot_of(s, p->back_at);
        if (!slot)
            continue;
        slot_start(s, slot);
        sendq_done(s->q, p->back_at);
    }
}

void parcel_back_one(struct parcel *p, const struct parcel_message *m)
{
    struct session *s = p->session;
    parcel_back_until(p, m->seq);
    struct slot *slot = s->q ? slot_of(s, m->seq) : NULL;
    p->back_at = m->seq + 1;
    if (!slot || m->state == SLOT_READY || slot->state == SLOT_RELEASED)
        return;
    slot_start(s, slot);
    slot->state = m->state;
    if (m->state != SLOT_RELEASED)
        return;
    slot_clear(slot);
    slot->qos = 2;
}

/* Mostly the holder begins anew at once, as when another claim asks for the session. What reaches that here
 * meanwhile is newer than what comes then, and goes on being held aside. */
void parcel_called_off(struct shard *sh, struct parcel *p)
{
    enum { ANEW_MS = 500 };
    if (p->state != PARCEL_ARRIVING)
        return;
    if (p->is_used) {
        parcel_arrived(sh, p);
        return;
    }
    parcel_hand(p->session, p->came_at, p->came_end);
    import_forget(sh, &p->peer, p->number);
    p->until_ms = sh->now_ms + ANEW_MS;
}

/* ---- the address ----------------------------------------------------------------------------------- */

/* A session that has left for another node, while some member of the cluster may still send here alone: it
 * was away when the session moved, or cannot reach the new home. The old place stays an address. It has the
 * subscriptions, and sends on what they catch.
 *
 * What comes from a member that has turned to the new home is passed over: the new home gets it directly.
 * Anything else is stored as for any session, and the arbiter is told that there is something: it knows where
 * the session lives by now, and orders it there. An address serves no client while that home can be reached.
 *
 * It ends when every member has turned. Across a restart the store says that it is one (table PARCELS). */

enum { ASK_MS = 1000, ASK_MAX_MS = 60000 };

bool parcel_is_from(const struct shard *sh, const struct publication *p, uint64_t members)
{
    const uint64_t mine = sh->node->tag << UID_LIFE_SHIFT >> UID_LIFE_SHIFT;
    if (p->rx)
        return members >> p->rx->peer & 1;
    return p->uid && p->uid >> UID_LIFE_SHIFT != mine;
}

static bool is_turned(const struct shard *sh, const struct parcel *pc, const struct publication *p)
{
    if (p->rx)
        return pc->turned >> p->rx->peer & 1;
    return pc->is_self_turned && !parcel_is_from(sh, p, 0);
}

static void wake(struct shard *sh, struct parcel *p)
{
    list_del(&p->link);
    list_push(&sh->parcels.moving, &p->link);
    p->is_resting = false;
    p->ask_ms = sh->now_ms;
}

/* A shared route has chosen this session alone: nobody else gets the message. */
bool address_passes(struct shard *sh, struct parcel *pc, const struct publication *p)
{
    if (!p->alone && is_turned(sh, pc, p))
        return true;
    if (pc->is_resting)
        wake(sh, pc);
    else if (pc->state == PARCEL_ADDRESS && pc->ask_ms > sh->now_ms + ASK_MS)
        pc->ask_ms = sh->now_ms + ASK_MS;
    return false;
}

static uint32_t next_wait(const struct parcel *p)
{
    return wait_longer(p->ask_wait_ms, ASK_MS, ASK_MAX_MS);
}

static bool has_caught(const struct parcel *p)
{
    const struct sendq *q = p->session->q;
    return q && sendq_low(q) < q->next;
}

bool address_is_done(const struct parcel *p)
{
    const struct sendq *q = p->session->q;
    return p->is_self_turned && !(p->members & ~p->turned) && (!q || q->next <= p->ended_at);
}

void address_rest(struct shard *sh, struct parcel *p, uint64_t end)
{
    struct session *s = p->session;
    if (has_caught(p) && sendq_low(s->q) < end)
        p->ask_wait_ms = 0; /* there is a home that takes it */
    parcel_give_up(s, end);
    will_drop(s); /* it went with the session */
    if (!p->is_address)
        address_note(sh, s, true);
    p->state = PARCEL_ADDRESS;
    p->is_address = true;
    p->is_ended = p->is_end_due = p->is_taken = p->is_cut = false;
    p->until_ms = p->ask_ms = 0;
    p->is_resting = true;
    list_del(&p->link);
    list_push(&sh->parcels.resting, &p->link);
    p->ask_wait_ms = next_wait(p);
    if (has_caught(p))
        wake(sh, p);
    else if (!p->members || !p->is_self_turned || p->members & ~p->turned & peers_get(&sh->node->peers.live))
        p->ask_ms = sh->now_ms + p->ask_wait_ms; /* the new home may not have known of who lives here */
}

/* A member may be here again: the new home, or who knows it. Nobody waits as long as when nothing had
 * changed. */
static void ask_again(struct shard *sh)
{
    const uint32_t changes = peers_link_changes(&sh->node->peers);
    struct list *const lists[] = {&sh->parcels.moving, &sh->parcels.resting};
    if (sh->parcels.link_changes == changes)
        return;
    sh->parcels.link_changes = changes;
    for (unsigned i = 0; i < array_len(lists); i++) {
        list_each (l, lists[i]) {
            struct parcel *p = container_of(l, struct parcel, link);
            p->ask_wait_ms = 0; /* also of one that is trying just now */
            if (p->state == PARCEL_ADDRESS && p->ask_ms)
                p->ask_ms = sh->now_ms;
        }
    }
}

void addresses_tick(struct shard *sh)
{
    if (sh->now_ms < sh->parcels.rest_ms)
        return;
    sh->parcels.rest_ms = sh->now_ms + ASK_MS;
    ask_again(sh);
    list_each_safe (l, &sh->parcels.resting) {
        struct parcel *p = container_of(l, struct parcel, link);
        if (p->is_resting && !p->older && !has_caught(p) && address_is_done(p))
            address_end(sh, p); /* the last member had turned before it came to rest */
        else if (p->is_resting && p->ask_ms && sh->now_ms >= p->ask_ms)
            wake(sh, p);
    }
}

void address_load(struct session *s)
{
    static const struct node_id nobody;
    struct shard *sh = s->shard;
    struct parcel *p = parcel_new(s, &nobody, s->number, 0, PARCEL_ADDRESS);
    p->is_address = true;
    wake(sh, p); /* who has turned is to be found out anew */
}

void address_ask_all(struct shard *sh, const struct node_id *home)
{
    list_each_safe (l, &sh->parcels.resting) {
        struct parcel *p = container_of(l, struct parcel, link);
        if (p->state == PARCEL_ADDRESS && node_id_eq(&p->peer, home))
            wake(sh, p);
    }
}

void address_step(struct shard *sh, struct parcel *p)
{
    const struct sendq *q = p->session->q;
    if (sh->now_ms < p->ask_ms || (q && parcel_is_open(q, sendq_low(q))))
        return;
    claim_tell_address(p->session);
    p->ask_wait_ms = next_wait(p);
    p->ask_ms = sh->now_ms + p->ask_wait_ms;
}

void address_release_ids(struct session *s)
{
    struct sendq *q = s->q;
    for (uint64_t seq = q ? sendq_low(q) : 0; q && seq < q->win.end; seq++) {
        struct slot *slot = slot_of(s, seq);
        if (!slot || slot->qos != 2 || slot->state == SLOT_READY || slot->state == SLOT_RELEASED)
            continue;
        slot_start(s, slot);
        slot_clear(slot);
        slot->qos = 2;
        slot->state = SLOT_RELEASED;
    }
    persist_touch(s);
}

/* What the client may have received with QoS 2 would come twice: it has forgotten the ids. The subscriptions
 * stay, as when two sessions are merged, and so does what is still to be sent. So does what went to the new
 * home, which has not said that it is stored there. */
void address_begin_anew(struct session *s)
{
    struct sendq *q = s->q;
    pidset_free(s->rx2);
    s->rx2 = NULL;
    for (uint64_t seq = q ? sendq_low(q) : 0; q && seq < q->win.end; seq++) {
        struct slot *slot = slot_of(s, seq);
        if (!slot || slot->qos != 2 || slot->state == SLOT_READY)
            continue;
        slot_start(s, slot);
        sendq_done(q, seq);
    }
    persist_touch(s);
}

/* What the client has had there, or what has come from there in place of this one. */
static bool is_done(const struct parcel *p, uint64_t seq, const struct slot *slot)
{
    uint64_t uid = slot->msg->uid;
    if (seq < p->caught_below && uidset_has(&p->taken, uid))
        return true;
    /* What is in flight here is so on a connection from before the client went there. */
    bool is_open = slot->state == SLOT_READY || (p->is_latest && slot->state == SLOT_RESEND);
    return is_open && uidset_has(&p->had, uid) && !uidset_has(&p->came, uid);
}

void address_drop_doubles(struct parcel *p)
{
    struct session *s = p->session;
    bool is_only = !p->is_merging && !p->older && s->parcel == p;
    uint64_t low = s->q ? sendq_low(s->q) : 0, end = !s->q ? 0 : is_only ? p->caught_below : s->q->next;
    for (uint64_t seq = low > p->back_below ? low : p->back_below; seq < end; seq++) {
        struct slot *slot = slot_of(s, seq);
        if (!slot || !slot->msg)
            continue;
        if (!is_done(p, seq, slot)) { /* it stays, and may still come from there as well */
            uidset_add(&s->parcel->recent, slot->msg->uid);
            continue;
        }
        slot_start(s, slot);
        sendq_done(s->q, seq);
    }
}

void parcel_ids_take(struct session *s, struct bytes ids)
{
    pidset_free(s->rx2);
    s->rx2 = ids.n ? pidset_new() : NULL;
    for (uint32_t i = 0; i < ids.n; i += 2)
        pidset_add(s->rx2, be16_get(ids.p + i), (uint32_t)(s->shard->now_ms / 1000));
}

static void go_behind(struct session *s, uint64_t seq)
{
    struct slot *slot = slot_of(s, seq);
    if (!slot || slot->state != SLOT_READY)
        return;
    const struct slot moved = *slot;
    slot->msg = NULL;
    slot->pending = NULL;
    slot->ids_n = 0;
    sendq_done(s->q, seq);
    slot = sendq_push(s->q, session_window_max(s));
    *slot = moved;
    slot->hold = slot->handoff = session_is_persistent(s); /* its record is at the old number until then */
}

/* It has reached the old place before the newer one had stored it, or had it at all. */
static bool is_newer(const struct parcel *p, uint64_t seq)
{
    const struct slot *slot = seq < p->caught_below ? slot_of(p->session, seq) : NULL;
    return slot && slot->msg && uidmax_is_newer(&p->newest, msg_topic(slot->msg), slot->msg->uid);
}

/* Both copies of the session have given the same ids since they parted. The client would take what has waited
 * here for what it had there. It goes behind that, in its order; and so does what is newer than that. */
void address_go_behind(struct parcel *p)
{
    struct session *s = p->session;
    if (!s->q)
        return;
    const uint64_t next = s->q->next, from = p->caught_below ? sendq_low(s->q) : p->clash_at;
    for (uint64_t seq = from; seq && seq < p->ours_end; seq++)
        if ((p->clash_at && seq >= p->clash_at) || is_newer(p, seq))
            go_behind(s, seq);
    if (s->q->next != next && session_is_persistent(s))
        persist_touch_queue(s);
    p->clash_at = 0;
}

void address_end(struct shard *sh, struct parcel *p)
{
    struct parcel_news *n = parcel_news_new(PARCEL_GONE, &p->peer, p->number, session_id(p->session));
    parcel_leave_for_good(sh, p);
    persist_call(sh, parcel_tell, NULL, n);
}

/* To no older home: who orders it there does not know the newest one, and is soon asked again. */
void address_release(struct shard *sh, struct session *s, struct parcel_order *o)
{
    struct parcel *p = s->parcel;
    const bool is_older = o->stamp && o->stamp < p->left_for;
    if (o->clean_start)
        address_end(sh, p);
    if (o->token)
        parcel_elsewhere_send(sh, o);
    else if (!o->clean_start && p->state == PARCEL_ADDRESS && is_older)
        p->ask_ms = sh->now_ms + ASK_MS;
    else if (!o->clean_start && p->state == PARCEL_ADDRESS)
        parcel_leave(sh, p, o);
    free(o);
}
