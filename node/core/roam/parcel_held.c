/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/parcel_i.h"

#include "node/core/note.h"
#include "node/core/publish_out.h"
#include "node/core/roam/address.h"
#include "node/core/session/queue_disk.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* What reaches a session here while it arrives. It goes behind what the other node relays, so that the order
 * of each publisher stays, and what comes both ways is taken once. */

void parcel_answer_when_stored(struct shard *sh, struct pending *w)
{
    if (!w)
        return;
    persist_await(sh, w);
    persist_hurry(sh);
}

static bool has(const struct parcel *p, uint64_t uid)
{
    return uidset_has(&p->recent, uid) || uidset_has(&p->in.had, uid) || uidset_has(&p->in.waits, uid);
}

/* A plain and a shared subscription of one session each get a copy: the second one is no double. */
static bool is_double(const struct parcel *p, uint64_t uid)
{
    return uid != p->uid_here && has(p, uid);
}

static void queue_add(struct uidset *to, struct session *s)
{
    struct sendq *q = s->q;
    for (uint64_t seq = q ? sendq_low(q) : 0; q && seq < q->next; seq++) {
        const struct slot *slot = queue_fetch(s, seq) ? ring_at(&q->win, seq) : NULL;
        if (slot && slot->msg)
            uidset_add(to, slot->msg->uid);
    }
}

void parcel_waits_add(struct parcel *p)
{
    queue_add(&p->in.waits, p->session);
}

/* What the client has had may come once more through the holder, and so may all that is in the queue, on disk
 * as well. When the client was there last, what comes from there counts, and not what waits here, unless an
 * earlier attempt goes on. */
void parcel_doubles_add(struct parcel *p)
{
    struct session *s = p->session;
    uint64_t got[PARCEL_GOT_MAX];
    queue_add(p->in.is_latest && !p->in.skip_below ? &p->in.waits : &p->recent, s);
    uint32_t n = uidlog_of(&s->shard->parcels.got.log, s->number, got, PARCEL_GOT_MAX);
    for (uint32_t i = 0; i < n; i++)
        if (!uidset_has(&p->in.waits, got[i]))
            uidset_add(&p->recent, got[i]);
}

static bool is_full(const struct session *s, const struct parcel *p)
{
    uint32_t max = s->shard->settings->queue_len_max;
    return max && p->in.held_n + (s->q ? s->q->queued : 0) >= max;
}

static void held_push(struct parcel *p, const struct held_message *h)
{
    p->in.held = mem_room(p->in.held, p->in.held_n, &p->in.held_cap, sizeof *p->in.held);
    p->in.held[p->in.held_n++] = *h;
}

void parcel_held_gather(struct parcel *p, struct parcel *old)
{
    for (struct parcel *from = old; from != p;) {
        for (uint32_t i = 0; i < from->in.held_n; i++)
            held_push(p, &from->in.held[i]);
        from->in.held_n = 0;
        struct parcel *newer = p;
        while (newer->older != from)
            newer = newer->older;
        from = newer;
    }
}

/* The newest one from p on that still arrives; NULL: none does. */
static struct parcel *arriving(struct parcel *p)
{
    while (p && p->state != PARCEL_ARRIVING)
        p = p->older;
    return p;
}

/* The session has it at its new home. An older copy, which did not know of that, may bring it here. */
static void pass_over(struct shard *sh, struct publication *p, const struct session *s, unsigned qos)
{
    if (qos < 2)
        return;
    if (!p->uid)
        p->uid = shard_uid(sh, p->hold);
    parcel_handed(sh, s, p->uid);
}

bool parcel_hold(struct shard *sh, struct publication *p, struct session *s, const struct publish_how *how)
{
    if (p->rx && s->parcel->state == PARCEL_ARRIVED)
        parcel_hear(sh, s, p->rx->peer);
    struct parcel *pc = s->parcel, *open = arriving(pc), *to = pc->state > PARCEL_ADDRESS ? open : NULL;
    if (pc->state <= PARCEL_ADDRESS && address_passes(sh, pc, p)) {
        pass_over(sh, p, s, how->qos);
        p->receivers++;
        return true;
    }
    if (pc->state <= PARCEL_ADDRESS && !pc->older && !uidset_has(&pc->recent, p->uid))
        return false; /* nobody relays it */
    if (pc->state == PARCEL_ARRIVED && !to && sh->now_ms >= pc->until_ms &&
        !parcel_is_from(sh, p, pc->in.unturned))
        return false; /* the holder gets none of it that it would relay */
    if (!p->uid)
        p->uid = shard_uid(sh, p->hold);
    if (is_double(pc, p->uid)) {
        p->receivers++;
        parcel_answer_when_stored(sh, publication_wait(p));
        return true;
    }
    if (!to) { /* what a holder still relays may be the same */
        uidset_add(&pc->recent, p->uid);
        pc->uid_here = p->uid;
        return false;
    }
    struct msg *m = is_full(s, to) ? NULL : publication_msg(sh, p);
    if (!m) {
        COUNT(sh, DROPPED_QUEUE_FULL);
        note_drop(s, p, JOURNAL_QUEUE_FULL);
        s->dropped++;
        p->refused++;
        return true;
    }
    held_push(to, &(struct held_message){.msg = msg_ref(m),
                                         .pending = publication_wait(p),
                                         .ids = how->ids_n ? mem_dup(how->ids, how->ids_n * sizeof *how->ids)
                                                           : NULL,
                                         .ids_n = how->ids_n,
                                         .qos = how->qos,
                                         .retain = how->retain,
                                         .hold = p->hold,
                                         .alone = p->alone,
                                         .batch = sh->persist.batch,
                                         .handoff = p->handoff,
                                         .keeps_place = p->keeps_place,
                                         .aside = session_is_persistent(s) ? handoff_aside(sh, s, m) : 0});
    sh->parcels.holds_unstored |= p->hold && !p->handoff;
    if (p->held_by)
        seen_without(p->held_by, session_id(s));
    p->receivers++;
    return true;
}

/* QoS 2 whose packet id is stored, and others have it: a commit that fails now refuses it no more. */
static bool is_promised(const struct held_message *h)
{
    return h->hold && h->keeps_place;
}

static bool is_from_here(const struct held_message *h)
{
    const struct pending *p = h->pending;
    return p && (p->role == PENDING_CLIENT || p->role == PENDING_PROXY) && !is_promised(h);
}

/* It stands or falls with the batch that has its publisher's packet id. */
static bool is_unstored(const struct held_message *h)
{
    return h->hold && !h->handoff && is_from_here(h);
}

static void held_append(struct shard *sh, struct session *s, struct held_message *h)
{
    struct publication pub = {.m = msg_view(h->msg, sh->wall_ms),
                              .msg = h->msg,
                              .pending = is_promised(h) ? NULL : h->pending,
                              .uid = h->msg->uid,
                              .hold = h->hold,
                              .handoff = h->handoff,
                              .keeps_place = h->keeps_place};
    deliver_kept(sh, &pub, s,
                 &(struct publish_how){.ids = h->ids, .ids_n = h->ids_n, .qos = h->qos, .retain = h->retain});
    h->failed = pub.refused && !pub.receivers ? RC_QUOTA_EXCEEDED : RC_SUCCESS;
    msg_unref(pub.msg);
}

void parcel_held_done(struct shard *sh, const struct session *s, struct held_message *h)
{
    if (!h->msg)
        return;
    seen_got(sh, h->msg->uid, session_id(s));
    if (h->aside)
        handoff_aside_done(sh, s, h->aside);
    h->aside = 0;
}

/* It came through the holder too; or it is older than one that did, so when it was published its publisher's
 * node did not know of the subscription: no SUBACK was sent, and behind the newer one it would be out of
 * order [MQTT-4.6.0-6]. That says nothing of a session that was here already: its subscription may be older
 * than the holder's. */
static bool is_to_drop(const struct parcel *p, const struct held_message *h)
{
    for (const struct parcel *other = p->session->parcel; other; other = other->older)
        if (uidset_has(&other->recent, h->msg->uid))
            return true;
    return has(p, h->msg->uid) || (!h->alone && !h->handoff && !p->in.is_merging &&
                                   uidmax_is_older(&p->in.newest, msg_topic(h->msg), h->msg->uid));
}

/* Into the queue; who waits for it is answered when all are. */
static void held_take(struct shard *sh, struct parcel *p, struct held_message *h)
{
    struct session *s = p->session;
    const uint64_t seq = s->q ? s->q->next : 1;
    uidset_add(&s->parcel->recent, h->msg->uid);
    parcel_held_done(sh, s, h);
    held_append(sh, s, h);
    if (s->q && is_unstored(h) && h->batch != sh->persist.batch) {
        p->in.open_at = p->in.open_end ? p->in.open_at : seq;
        p->in.open_end = s->q->next;
    }
    h->msg = NULL;
}

static bool is_before(const struct held_message *h, const struct msg *m)
{
    return h->msg->uid < m->uid && h->msg->uid >> UID_COUNT_BITS == m->uid >> UID_COUNT_BITS &&
           bytes_eq(msg_topic(h->msg), msg_topic(m));
}

/* The holder would have relayed what is older by now: it did not get it, as when it has just met the
 * publisher's node. */
void parcel_held_relayed(struct shard *sh, struct parcel *p, const struct parcel_message *m)
{
    bool may_overtake = m->msg && m->state == SLOT_READY;
    uint64_t taken = 0; /* of which a shared subscription may have another copy */
    for (uint32_t i = 0; i < p->in.held_n; i++) {
        struct held_message *h = &p->in.held[i];
        uint64_t uid = h->msg ? h->msg->uid : 0;
        if (uid && uid == m->uid) {
            parcel_held_done(sh, p->session, h);
        } else if (uid && may_overtake && is_before(h, m->msg) && (uid == taken || !is_to_drop(p, h))) {
            held_take(sh, p, h);
            taken = uid;
        }
    }
}

/* Where another copy of the session still arrives the rest goes behind what that one's holder relays, and
 * what has waited for that since before. */
struct held_messages parcel_held_append(struct shard *sh, struct parcel *p)
{
    struct parcel *older = arriving(p->older);
    /* First those to be dropped: what is appended is not to be taken for one of them. */
    for (uint32_t i = 0; i < p->in.held_n; i++) {
        struct held_message *h = &p->in.held[i];
        if (!h->msg || !is_to_drop(p, h))
            continue;
        parcel_held_done(sh, p->session, h);
        msg_unref(h->msg);
        h->msg = NULL;
        if (is_promised(h))
            continue;
        parcel_answer_when_stored(sh, h->pending);
        h->pending = NULL;
    }
    for (uint32_t i = 0; i < p->in.held_n; i++) {
        struct held_message *h = &p->in.held[i];
        if (h->msg && older) {
            held_push(older, h);
            *h = (struct held_message){0};
        } else if (h->msg) {
            held_take(sh, p, h);
        }
        free(h->ids);
    }
    struct held_messages all = {p->in.held, p->in.held_n};
    p->in.held = NULL;
    p->in.held_n = p->in.held_cap = 0;
    return all;
}

void parcel_held_answer(struct shard *sh, struct held_messages all)
{
    for (uint32_t i = 0; i < all.n; i++)
        pending_release(sh, all.v[i].pending, (enum reason)all.v[i].failed);
    free(all.v);
}

static void refuse(struct shard *sh, struct parcel *p, bool (*is_meant)(const struct held_message *h))
{
    uint32_t kept = 0, n = p->in.held_n;
    p->in.held_n = 0;
    for (uint32_t i = 0; i < n; i++) {
        struct held_message h = p->in.held[i];
        if (!is_meant(&h)) {
            p->in.held[kept++] = h;
            continue;
        }
        parcel_held_done(sh, p->session, &h);
        pending_release(sh, h.pending, RC_IMPLEMENTATION_SPECIFIC);
        msg_unref(h.msg);
        free(h.ids);
    }
    p->in.held_n = kept;
}

static bool is_refusable(const struct held_message *h)
{
    return is_from_here(h) && !is_unstored(h);
}

void parcel_held_refuse(struct shard *sh, struct parcel *p)
{
    refuse(sh, p, is_refusable);
}

/* They went into the queue while their batch was under way. That one decides, and not the next. */
static void open_settle(struct parcel *p, bool stored)
{
    for (uint64_t seq = p->in.open_at; seq < p->in.open_end; seq++) {
        struct slot *slot = sendq_find(p->session->q, seq);
        if (!slot || !parcel_is_open(p->session->q, seq))
            continue;
        struct pending *w = slot->pending;
        slot->pending = NULL;
        slot->handoff = 1;
        if (!stored) {
            sendq_count_out(p->session->q, slot);
            sendq_done(p->session->q, seq);
        }
        pending_release(p->session->shard, w, stored ? RC_SUCCESS : RC_IMPLEMENTATION_SPECIFIC);
    }
    p->in.open_at = p->in.open_end = 0;
}

void parcels_on_stored(struct shard *sh, bool stored)
{
    if (likely(!sh->parcels.holds_unstored))
        return;
    sh->parcels.holds_unstored = false;
    list_each (l, &sh->parcels.moving) {
        struct parcel *p = container_of(l, struct parcel, link);
        open_settle(p, stored);
        if (!stored)
            refuse(sh, p, is_unstored);
        for (uint32_t i = 0; i < p->in.held_n; i++) {
            struct held_message *h = &p->in.held[i];
            h->keeps_place |= is_unstored(h) && h->batch == sh->persist.batch_sealed;
            sh->parcels.holds_unstored |= is_unstored(h);
        }
    }
}
