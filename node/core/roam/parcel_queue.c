/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/parcel_queue.h"

#include "node/core/roam/import.h"
#include "node/core/session/queue_disk.h"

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

void parcel_hand(struct session *s, uint64_t from, uint64_t end, bool keeps_begun)
{
    uint64_t low = s->q ? sendq_low(s->q) : end;
    for (uint64_t seq = from > low ? from : low; seq < end && seq < s->q->next; seq++) {
        struct slot *slot = slot_of(s, seq);
        if (!slot || (keeps_begun && slot->state != SLOT_READY))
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
    uint64_t end = seq < p->in.back_below ? seq : p->in.back_below;
    if (!s->q)
        return;
    if (p->in.back_at < sendq_low(s->q))
        p->in.back_at = sendq_low(s->q);
    for (; p->in.back_at < end && p->in.back_at < s->q->next; p->in.back_at++) {
        struct slot *slot = slot_of(s, p->in.back_at);
        if (!slot)
            continue;
        slot_start(s, slot);
        sendq_done(s->q, p->in.back_at);
    }
}

void parcel_back_one(struct parcel *p, const struct parcel_message *m)
{
    struct session *s = p->session;
    parcel_back_until(p, m->seq);
    struct slot *slot = s->q ? slot_of(s, m->seq) : NULL;
    p->in.back_at = m->seq + 1;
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
    struct session *s = p->session;
    if (p->state != PARCEL_ARRIVING)
        return;
    if (p->in.is_used) {
        parcel_arrived(sh, p);
        return;
    }
    parcel_hand(s, p->in.came_at, p->in.came_end, false);
    import_forget(sh, &p->peer, p->number);
    p->until_ms = sh->now_ms + ANEW_MS;
    if (p != s->parcel)
        return;
    /* What is left must not pass for the copy that the client had last. */
    s->stamp = p->in.claimed = p->in.claimed_before ? p->in.claimed_before : 1;
    if (s->is_recorded)
        persist_session(s);
}

/* ---- two copies meet -------------------------------------------------------------------------------- */

void parcel_ids_release(struct session *s)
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
void parcel_begin_anew(struct session *s)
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
    if (seq < p->in.caught_below && uidset_has(&p->in.taken, uid))
        return true;
    /* What is in flight here is so on a connection from before the client went there. */
    bool is_open = slot->state == SLOT_READY || (p->in.is_latest && slot->state == SLOT_RESEND);
    return is_open && uidset_has(&p->in.had, uid) && !uidset_has(&p->in.came, uid);
}

void parcel_doubles_drop(struct parcel *p)
{
    struct session *s = p->session;
    bool is_only = !p->in.is_merging && !p->older && s->parcel == p;
    uint64_t low = s->q ? sendq_low(s->q) : 0, end = !s->q ? 0 : is_only ? p->in.caught_below : s->q->next;
    for (uint64_t seq = low > p->in.back_below ? low : p->in.back_below; seq < end; seq++) {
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

void parcel_ids_skip(struct parcel *p)
{
    enum { IN_FLIGHT_MAX = 4096 };
    struct sendq *q = p->session->q;
    if (!q || !parcel_is_same(p))
        return;
    for (uint32_t i = 0; i < IN_FLIGHT_MAX && q->next < p->in.next + p->in.shift; i++) {
        sendq_push(q, UINT32_MAX);
        sendq_done(q, q->next - 1);
    }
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

/* All that has come of its stream is older: it is of a time when only this copy, or a third one, got it. What
 * waits behind such a one may be of the same publisher, and follows unless something newer has come. */
static bool is_newer(const struct parcel *p, uint64_t seq, bool follows)
{
    const struct slot *slot = slot_of(p->session, seq);
    if (!slot || !slot->msg)
        return false;
    if (follows)
        return !uidmax_is_older(&p->in.queued, msg_topic(slot->msg), slot->msg->uid);
    return uidmax_is_newer(&p->in.queued, msg_topic(slot->msg), slot->msg->uid);
}

/* Until its CUT that one finds doubles by their place in the queue. */
static bool is_another_begun(const struct parcel *p)
{
    const struct parcel *other = p->session->parcel;
    while (other && (other == p || other->state != PARCEL_ARRIVING || other->in.is_cut))
        other = other->older;
    return other != NULL;
}

/* Both copies of the session have given the same ids since they parted. The client would take what has waited
 * here for what it had there. It goes behind that, in its order; and so does what is newer than that. */
void parcel_go_behind(struct parcel *p)
{
    struct session *s = p->session;
    if (!s->q)
        return;
    const bool is_mixed = p->in.caught_below || (p->in.is_merging && !p->is_address && !is_another_begun(p));
    const uint64_t next = s->q->next, from = is_mixed ? sendq_low(s->q) : p->in.clash_at;
    for (uint64_t seq = from; seq && seq < next; seq++) {
        const bool is_ours = seq < p->in.ours_end;
        const bool clashes = is_ours && p->in.clash_at && seq >= p->in.clash_at;
        if (clashes || (is_mixed && is_newer(p, seq, is_ours && s->q->next != next)))
            go_behind(s, seq);
    }
    if (s->q->next != next && session_is_persistent(s))
        persist_touch_queue(s);
    p->in.clash_at = 0;
}
