/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/parcel_i.h"

#include "node/core/roam/import.h"
#include "node/core/roam/parcel_queue.h"
#include "node/core/session/queue_disk.h"
#include "node/core/subscribe.h"

/* The claimant: messages that the holder sends, and which of them go into the queue. */

enum { STATE_SHIFT = 3, IDS_MAX = 256, GAP_MAX = 1 << 20 };

static bool message_read(struct parcel_message *m, struct bytes b)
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
    else if (seq < p->in.ours_end && (!p->in.clash_at || seq < p->in.clash_at))
        p->in.clash_at = seq;
}

/* A message that does not come, or is left out, leaves its number free for one that reaches the session here.
 * The holder must not take that for its own when the session goes back. */
static bool same_take(struct parcel *p, struct parcel_message *m)
{
    const struct sendq *q = p->session->q;
    const uint64_t end = p->in.same_below ? p->in.same_below : p->in.ours_end;
    const bool is_in_step = !p->in.shift && (!q || q->next == end);
    id_give(p, m);
    m->seq += p->in.shift;
    if (!append_same(p->session, m))
        return false;
    if (is_in_step)
        p->in.same_below = m->seq + 1;
    return true;
}

static bool is_unseen(const struct parcel *p, const struct msg *m)
{
    return p->in.unseen_ms && m->created_ms > p->in.unseen_ms;
}

/* Behind what is here. What was in flight there, or is released, keeps its packet id when the client goes on
 * with that session: it is in the middle of it. Otherwise it goes out again as new: with QoS 1 that is
 * allowed; with QoS 2 the client may have it, and twice is worse than not at all. */
static void append_merged(struct parcel *p, struct parcel_message *m)
{
    struct session *s = p->session;
    if (m->state != SLOT_READY && p->in.is_latest) {
        id_give(p, m);
        m->seq += p->in.shift;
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
    if (uidset_has(&p->in.waits, uid))
        return p->in.is_cut || !p->in.is_begun;
    return uidset_has(&newest->recent, uid) || uidset_has(&newest->in.waits, uid);
}

/* False: it cannot be right. */
static bool message_take(struct parcel *p, struct parcel_message *m)
{
    struct session *s = p->session;
    p->in.is_begun |= m->state != SLOT_READY;
    bool is_back = parcel_has_handed(s->shard, s, m->uid);
    bool is_double = m->uid != p->in.uid_relayed && is_here(p, m->uid);
    if (m->seq < p->at)
        return false;
    p->at = m->seq + 1;
    if (!p->in.is_cut)
        uidset_add(&p->in.came, m->uid);
    if (p->in.is_moot || parcel_is_elsewhere(p, m->uid)) /* what comes here directly is no double of it */
        return true;
    if ((p->in.is_cut || p->is_address) && m->msg && m->state == SLOT_READY && !is_asked_for(p, m->msg))
        return true;
    uidset_add(&s->parcel->recent, m->uid);
    if (m->qos == 2 || is_back)
        parcel_got_there(s->shard, s, m->uid);
    else
        parcel_got_lately(s->shard, s, m->uid);
    p->in.uid_relayed = m->uid;
    if (m->msg && p->state == PARCEL_ARRIVING)
        uidmax_note(&p->in.newest, msg_topic(m->msg), m->uid);
    for (struct parcel *at = s->parcel; at; at = at->older) /* it may be held aside for another copy */
        if (at->in.held_n)
            parcel_held_relayed(s->shard, at, m);
    if (p->in.is_merging && m->seq < p->in.back_below && !is_back) {
        parcel_back_one(p, m);
        return true;
    }
    if (!is_back && (is_double || m->seq < p->in.skip_below)) /* came directly, or with an earlier attempt */
        return true;
    if (m->msg && !p->in.is_cut)
        uidmax_note(&p->in.queued, msg_topic(m->msg), m->uid);
    if (p->in.caught_below)
        uidset_add(&p->in.taken, m->uid);
    if (parcel_is_same(p) && s->q && m->seq + p->in.shift < s->q->next)
        p->in.is_merging =
            true; /* another copy of the session came meanwhile, and its messages have the numbers */
    if (parcel_is_same(p))
        return same_take(p, m);
    parcel_back_until(p, m->seq + 1); /* of ours that follow nobody knows yet */
    append_merged(p, m);
    return true;
}

bool parcel_messages_take(struct shard *sh, struct parcel *p, const struct rpc_parcel *in, uint64_t ahead_ms)
{
    struct session *s = p->session;
    bool good = true;
    for (uint32_t i = 0; good && i < in->messages_n; i++) {
        struct parcel_message m;
        good = message_read(&m, in->messages[i]);
        if (m.msg)
            msg_shift(m.msg, ahead_ms); /* by the clock of this node */
        good = good && message_take(p, &m);
        msg_unref(m.msg);
    }
    if (p->until_ms && !(p->in.is_cut && p->deferred))
        parcel_put_off(sh, p);
    import_note(sh, p);
    if (session_is_persistent(s))
        persist_touch_queue(s);
    if (s->conn)
        session_pump(s);
    return good;
}
