/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/parcel_i.h"

#include "node/core/note.h"
#include "node/core/publish_out.h"
#include "node/core/session/queue_disk.h"
#include "node/core/subscribe.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Messages of a session that arrives from another node: what that one sends, and what reaches it here. */

enum { STATE_SHIFT = 3, IDS_MAX = 256, GAP_MAX = 1 << 20 };

/* ---- from the holder ------------------------------------------------------------------------------ */

bool parcel_message_read(struct parcel_message *m, struct bytes b)
{
    struct cursor c = cursor_of(b);
    uint8_t bits;
    uint16_t ids_n;
    *m = (struct parcel_message){0};
    if (!cursor_u64(&c, &m->seq) || !cursor_u8(&c, &bits) || !cursor_u64(&c, &m->uid) ||
        !cursor_u16(&c, &ids_n) || !cursor_bytes(&c, 4u * ids_n, &m->ids))
        return false;
    m->qos = bits & 3;
    m->retain = bits >> 2 & 1;
    m->state = (uint8_t)(bits >> STATE_SHIFT);
    if (m->qos == 3 || m->state > SLOT_DONE || m->seq == 0)
        return false;
    if (!cursor_left(&c))
        return m->state == SLOT_RELEASED;
    m->msg = msg_record_take(&c);
    if (m->msg)
        m->msg->uid = m->uid;
    return m->msg != NULL && m->state != SLOT_SENT;
}

static void slot_fill(struct session *s, struct slot *slot, const struct parcel_message *m)
{
    uint32_t ids[IDS_MAX], n = m->ids.n / 4 < IDS_MAX ? m->ids.n / 4 : IDS_MAX;
    for (uint32_t i = 0; i < n; i++)
        ids[i] = be32_get(m->ids.p + 4 * i);
    slot->msg = m->msg ? msg_ref(m->msg) : NULL;
    slot->qos = m->qos & 3;
    slot->retain = m->retain;
    slot->state = m->state;
    slot->hold = m->qos == 2 && m->state == SLOT_READY && session_is_persistent(s);
    slot->handoff = 1; /* the holder has it until it is stored here: a failed commit does not drop it */
    slot_ids_set(slot, ids, n);
    if (m->msg && m->state == SLOT_READY)
        sendq_count_in(s->q, msg_size(m->msg));
}

/* Under its own sequence number, so that it keeps its packet id [MQTT-4.4.0-1]. False: it cannot be its. */
static bool append_same(struct session *s, const struct parcel_message *m)
{
    uint32_t window = session_window_max(s);
    struct sendq *q = s->q;
    if (!q)
        q = s->q = sendq_new(m->seq);
    if (m->seq < q->next || m->seq - q->next > GAP_MAX)
        return false;
    while (q->next < m->seq)
        sendq_push(q, UINT32_MAX)->state = SLOT_DONE;
    slot_fill(s, sendq_push(q, m->state == SLOT_READY ? window : UINT32_MAX), m);
    return true;
}

/* The id is in use where the client was last: it is not released here, and nothing else gets it. */
static void id_give(struct parcel *p, const struct parcel_message *m)
{
    struct sendq *q = p->session->q;
    if (!q || m->state == SLOT_READY)
        return;
    uint32_t ahead = (sendq_packet_id(m->seq) + PACKET_IDS - sendq_packet_id(sendq_low(q))) % PACKET_IDS;
    uint64_t seq = sendq_low(q) + ahead;
    const struct slot *slot = sendq_find(q, seq);
    if (slot && slot->state == SLOT_RELEASED)
        sendq_done(q, seq);
    else if (seq < p->ours_end && (!p->clash_at || seq < p->clash_at))
        p->clash_at = seq;
}

static bool is_unseen(const struct parcel *p, const struct msg *m)
{
    return p->unseen_ms && m->created_ms > p->unseen_ms;
}

/* Behind what is here. What was in flight there, or is released, keeps its packet id when the client goes on
 * with that session: it is in the middle of it. Otherwise it goes out again as new: with QoS 1 that is
 * allowed; with QoS 2 the client may have it, and twice is worse than not at all. */
static void append_merged(struct parcel *p, struct parcel_message *m)
{
    struct session *s = p->session;
    if (m->state != SLOT_READY && p->is_latest) {
        id_give(p, m);
        m->seq += p->shift;
        if (append_same(s, m))
            return;
    }
    if (!m->msg || (m->qos == 2 && m->state != SLOT_READY && !is_unseen(p, m->msg)))
        return;
    if (!s->q)
        s->q = sendq_new(1);
    m->state = SLOT_READY;
    slot_fill(s, sendq_push(s->q, session_window_max(s)), m);
}

/* The client may have unsubscribed here while the holder still thinks otherwise [MQTT-3.10.4-2]. What it
 * subscribed to since, perhaps the same again, is none of the holder's: that comes here on its own. But the
 * subscription may be in another session of the client that is still to come. */
static bool is_asked_for(const struct parcel *p, const struct msg *m)
{
    const struct session *s = p->session;
    if (p->is_address && s->may_be_split)
        return true;
    for (uint32_t i = 0; i < s->subs_n; i++) {
        if (!s->subs[i]->is_newer && topic_match(route_filter(s->subs[i]->route), msg_topic(m)))
            return true;
    }
    return false;
}

/* It has come already, directly or through another holder. What waits here counts only until it comes from
 * where the client was last; behind CUT what is left of it stays. */
static bool is_here(const struct parcel *p, uint64_t uid)
{
    const struct parcel *newest = p->session->parcel; /* whichever this is */
    if (uidset_has(&p->waits, uid))
        return p->is_cut || !p->is_begun;
    return uidset_has(&newest->recent, uid) || uidset_has(&newest->waits, uid);
}

/* False: it cannot be right. */
static bool message_take(struct parcel *p, struct parcel_message *m)
{
    struct session *s = p->session;
    p->is_begun |= m->state != SLOT_READY;
    bool is_back = parcel_has_handed(s->shard, s, m->uid);
    bool is_double = m->uid != p->uid_relayed && is_here(p, m->uid);
    if (m->seq < p->at)
        return false;
    p->at = m->seq + 1;
    if (!p->is_cut)
        uidset_add(&p->came, m->uid);
    if (p->is_moot || parcel_is_elsewhere(p, m->uid)) /* what comes here directly is no double of it */
        return true;
    if ((p->is_cut || p->is_address) && m->msg && m->state == SLOT_READY && !is_asked_for(p, m->msg))
        return true;
    uidset_add(&s->parcel->recent, m->uid);
    if (m->qos == 2 || is_back)
        parcel_got_there(s->shard, s, m->uid);
    else
        parcel_got_lately(s->shard, s, m->uid);
    p->uid_relayed = m->uid;
    if (m->msg && p->state == PARCEL_ARRIVING)
        uidmax_note(&p->newest, msg_topic(m->msg), m->uid);
    for (struct parcel *at = s->parcel; at; at = at->older) /* it may be held aside for another copy */
        if (at->held_n)
            parcel_held_relayed(s->shard, at, m);
    if (p->is_merging && m->seq < p->back_below && !is_back) {
        parcel_back_one(p, m);
        return true;
    }
    if (!is_back && (is_double || m->seq < p->skip_below)) /* came directly, or with an earlier attempt */
        return true;
    if (p->caught_below)
        uidset_add(&p->taken, m->uid);
    if (parcel_is_same(p) && s->q && m->seq + p->shift < s->q->next)
        p->is_merging =
            true; /* another copy of the session came meanwhile, and its messages have the numbers */
    if (parcel_is_same(p)) {
        id_give(p, m);
        m->seq += p->shift;
        return append_same(s, m);
    }
    parcel_back_until(p, p->back_below);
    append_merged(p, m);
    return true;
}

bool parcel_messages_take(struct shard *sh, struct parcel *p, const struct rpc_parcel *in, uint64_t ahead_ms)
{
    struct session *s = p->session;
    bool good = true;
    for (uint32_t i = 0; good && i < in->messages_n; i++) {
        struct parcel_message m;
        good = parcel_message_read(&m, in->messages[i]);
        if (m.msg)
            msg_shift(m.msg, ahead_ms); /* by the clock of this node */
        good = good && message_take(p, &m);
        msg_unref(m.msg);
    }
    if (p->until_ms && !(p->is_cut && p->deferred))
        parcel_put_off(sh, p);
    import_note(sh, p);
    if (session_is_persistent(s))
        persist_touch_queue(s);
    if (s->conn)
        session_pump(s);
    return good;
}

/* ---- what reaches it here ------------------------------------------------------------------------- */

/* It goes behind what the other node relays, so that the order of each publisher stays, and what comes both
 * ways is taken once. */

void parcel_answer_when_stored(struct shard *sh, struct pending *w)
{
    if (!w)
        return;
    persist_await(sh, w);
    persist_hurry(sh);
}

static bool has(const struct parcel *p, uint64_t uid)
{
    return uidset_has(&p->recent, uid) || uidset_has(&p->had, uid) || uidset_has(&p->waits, uid);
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
    queue_add(&p->waits, p->session);
}

/* What the client has had may come once more through the holder, and so may all that is in the queue, on disk
 * as well. When the client was there last, what comes from there counts, and not what waits here, unless an
 * earlier attempt goes on. */
void parcel_doubles_add(struct parcel *p)
{
    struct session *s = p->session;
    uint64_t got[PARCEL_GOT_MAX];
    queue_add(p->is_latest && !p->skip_below ? &p->waits : &p->recent, s);
    uint32_t n = uidlog_of(&s->shard->parcels.got.log, s->number, got, PARCEL_GOT_MAX);
    for (uint32_t i = 0; i < n; i++)
        if (!uidset_has(&p->waits, got[i]))
            uidset_add(&p->recent, got[i]);
}

static bool is_full(const struct session *s, const struct parcel *p)
{
    uint32_t max = s->shard->settings->queue_len_max;
    return max && p->held_n + (s->q ? s->q->queued : 0) >= max;
}

static void held_push(struct parcel *p, const struct held_message *h)
{
    if (p->held_n == p->held_cap) {
        p->held_cap = p->held_cap ? p->held_cap * 2 : 16;
        p->held = mem_realloc(p->held, sizeof *p->held * p->held_cap);
    }
    p->held[p->held_n++] = *h;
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
        !parcel_is_from(sh, p, pc->unturned))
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
                                         .handoff = p->handoff,
                                         .aside = session_is_persistent(s) ? handoff_aside(sh, s, m) : 0});
    if (p->held_by)
        seen_without(p->held_by, session_id(s));
    p->receivers++;
    return true;
}

static void held_append(struct shard *sh, struct session *s, struct held_message *h)
{
    struct publication pub = {.m = msg_view(h->msg, sh->wall_ms),
                              .msg = h->msg,
                              .pending = h->pending,
                              .uid = h->msg->uid,
                              .hold = h->hold,
                              .handoff = h->handoff};
    deliver_kept(sh, &pub, s,
                 &(struct publish_how){.ids = h->ids, .ids_n = h->ids_n, .qos = h->qos, .retain = h->retain});
    h->failed = pub.refused && !pub.receivers ? RC_QUOTA_EXCEEDED : RC_SUCCESS;
    h->pending = pub.pending;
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
    return has(p, h->msg->uid) ||
           uidset_has(&p->session->parcel->recent, h->msg->uid) || /* another one has begun to arrive */
           (!h->alone && !h->handoff && !p->is_merging &&
            uidmax_is_older(&p->newest, msg_topic(h->msg), h->msg->uid));
}

/* Into the queue; who waits for it is answered when all are. */
static void held_take(struct shard *sh, struct parcel *p, struct held_message *h)
{
    uidset_add(&p->session->parcel->recent, h->msg->uid);
    parcel_held_done(sh, p->session, h);
    held_append(sh, p->session, h);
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
    for (uint32_t i = 0; i < p->held_n; i++) {
        struct held_message *h = &p->held[i];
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
    for (uint32_t i = 0; i < p->held_n; i++) {
        struct held_message *h = &p->held[i];
        if (!h->msg || !is_to_drop(p, h))
            continue;
        parcel_held_done(sh, p->session, h);
        parcel_answer_when_stored(sh, h->pending);
        msg_unref(h->msg);
        h->msg = NULL;
        h->pending = NULL;
    }
    for (uint32_t i = 0; i < p->held_n; i++) {
        struct held_message *h = &p->held[i];
        if (h->msg && older) {
            held_push(older, h);
            *h = (struct held_message){0};
        } else if (h->msg) {
            held_take(sh, p, h);
        }
        free(h->ids);
    }
    struct held_messages all = {p->held, p->held_n};
    p->held = NULL;
    p->held_n = p->held_cap = 0;
    return all;
}

void parcel_held_answer(struct shard *sh, struct held_messages all)
{
    for (uint32_t i = 0; i < all.n; i++)
        pending_release(sh, all.v[i].pending, (enum reason)all.v[i].failed);
    free(all.v);
}

static bool is_from_here(const struct pending *p)
{
    return p && (p->role == PENDING_CLIENT || p->role == PENDING_PROXY);
}

void parcel_held_refuse(struct shard *sh, struct parcel *p)
{
    uint32_t kept = 0, n = p->held_n;
    p->held_n = 0;
    for (uint32_t i = 0; i < n; i++) {
        struct held_message h = p->held[i];
        if (!is_from_here(h.pending)) {
            p->held[kept++] = h;
            continue;
        }
        parcel_held_done(sh, p->session, &h);
        pending_release(sh, h.pending, RC_IMPLEMENTATION_SPECIFIC);
        msg_unref(h.msg);
        free(h.ids);
    }
    p->held_n = kept;
}
