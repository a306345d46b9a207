/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/mount.h"
#include "node/core/roam/import.h"
#include "node/core/roam/parcel_i.h"
#include "node/core/roam/parcel_queue.h"
#include "node/core/publish_out.h"
#include "node/core/retain/retained.h"
#include "node/core/session/queue_disk.h"
#include "node/core/session/session_record.h"
#include "node/core/subscribe.h"
#include "node/core/session/will.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/record/record.h"

#include <stdlib.h>

/* The claimant: what BEGIN makes of a session that comes from another node, and of one that is here. */

/* Where ours are numbered as high as theirs are, those get the next ones with the same packet ids. */
static uint64_t shift_of(const struct sendq *q, uint64_t low)
{
    return q && low < q->next ? (q->next - low + PACKET_IDS - 1) / PACKET_IDS * PACKET_IDS : 0;
}

/* Ours are over below `come`: the other node has had them. */
static void queue_make(struct parcel *p, uint64_t low, uint64_t come)
{
    struct session *s = p->session;
    if (s->q)
        parcel_give_up(s, come);
    else
        s->q = sendq_new(low);
    p->in.shift = shift_of(s->q, low);
}

/* The client was last where it comes from. What is in flight here is of a connection that is over, unless an
 * earlier attempt has brought it: that one goes on. But when the client has used the session there since, all
 * of it comes again. */
static void latest_take(struct parcel *p, uint64_t low, bool is_used)
{
    struct session *s = p->session;
    bool goes_on = p->in.skip_below && !is_used;
    if (p->in.skip_below && is_used) {
        parcel_waits_add(p);
        import_begin_anew(s->shard, p);
        p->in.skip_below = 0;
        p->in.caught_below = s->q ? s->q->next : 0;
    }
    if (!goes_on)
        parcel_ids_release(s);
    p->in.shift = shift_of(s->q, low > p->in.skip_below ? low : p->in.skip_below);
}

/* What BEGIN says of the session besides its record, see state_bytes(). */
struct state {
    uint64_t low, next;        /* numbers of its queue */
    struct bytes ids;          /* be16 each: of QoS 2 messages that wait for PUBREL */
    uint64_t ours;             /* it came from here, where it has this number; 0: it did not */
    uint64_t same_below, come; /* then: up to which message, see struct import */
    uint64_t claim;            /* that it comes for */
    uint64_t committed;        /* messages below are in the holder's store */
};

static bool state_read(struct state *t, struct bytes b)
{
    struct cursor c = cursor_of(b);
    uint32_t ids_n;
    if (!cursor_u64(&c, &t->low) || !cursor_u64(&c, &t->next) || !cursor_u32(&c, &ids_n) ||
        ids_n > UINT16_MAX || !cursor_bytes(&c, 2 * ids_n, &t->ids) || t->low == 0 || t->next < t->low ||
        !cursor_u64(&c, &t->ours) || !cursor_u64(&c, &t->same_below) || !cursor_u64(&c, &t->claim))
        return false;
    if (!cursor_u64(&c, &t->come)) /* older nodes do not say it */
        t->come = 0;
    if (!cursor_u64(&c, &t->committed))
        t->committed = t->next;
    return true;
}

/* is_used: the client has been there since it was here. */
static void state_take(struct parcel *p, const struct state *t, bool is_used)
{
    struct session *s = p->session;
    const bool is_ours = t->ours == s->number;
    const uint64_t come = is_ours ? t->come : 0;
    s->stamp = t->claim > s->stamp ? t->claim : s->stamp;
    if (p->is_address) /* what is here has left it with the session, and does not come back */
        return;
    if (p->in.is_merging && p->in.is_latest && !is_ours)
        latest_take(p, t->low, is_used);
    if (!p->in.is_merging || p->in.is_latest) /* else they are of a connection that is over */
        parcel_ids_take(s, t->ids);
    if (!p->in.is_merging) {
        queue_make(p, t->low, come);
        return;
    }
    /* What was relayed comes back with numbers of there. */
    parcel_hand(s, t->same_below, come, !p->in.is_latest);
    if (p->in.is_latest && is_ours)
        p->in.shift = shift_of(s->q, t->low);
    p->in.back_below = is_ours ? t->same_below : 0;
}

/* The subscriptions of a session that comes: with those that are here. */
static void subs_take(struct session *s, const struct rpc_parcel *in)
{
    for (uint32_t i = 0; i < in->subs_n; i++) {
        struct record_sub r;
        if (!record_sub_read(&r, in->subs[i]))
            continue;
        struct topic_filter f = {.group = r.group, .filter = r.filter};
        struct subscription *sub = session_sub_of(s, &f);
        if (sub) {
            sub->qos = r.qos > sub->qos ? r.qos : sub->qos; /* of two that merge: what either was promised */
            sub->is_newer = false;
            subscription_grant(sub, sub->is_granted || r.is_granted);
        } else {
            subscription_restore(session_sub_add(s, &f), &r);
        }
        record_sub_fini(&r);
    }
}

/* It comes back from where its client has used it: what is not among them the client has ended. */
static void subs_renew(struct session *s, const struct rpc_parcel *in)
{
    for (uint32_t i = 0; i < s->subs_n; i++)
        s->subs[i]->is_newer = true;
    subs_take(s, in);
    for (uint32_t i = s->subs_n; i-- > 0;)
        if (s->subs[i]->is_newer)
            subscription_end(s, s->subs[i]);
}

static void expiry_take(struct session *s, const struct record_session *r)
{
    s->expiry_s = r->expiry_s ? r->expiry_s : 1;
    s->since_ms = r->offline_since_ms ? r->offline_since_ms : s->shard->wall_ms;
}

static void session_fill(struct session *s, const struct record_session *r)
{
    session_restore(s, r);
    expiry_take(s, r);
    COUNT(s->shard, SESSION_TAKEN_IN);
}

/* Ours and one that was made then are one from now on: what was for the older one is for it. But whoever
 * asked for a new session wants nothing of before. */
static void made_before(struct session *s, uint64_t created_ms)
{
    if (!s->clean_start && created_ms < s->created_ms)
        s->created_ms = created_ms;
}

/* The session comes back to where only its address was. It is as the other node has it, but for messages that
 * are still to be sent on from here. */
static void session_renew(struct session *s, const struct record_session *r, const struct rpc_parcel *m)
{
    parcel_drop(s->parcel);
    will_drop(s);
    free(s->username);
    free(s->cert_name);
    free(s->mount);
    pidset_free(s->rx2);
    s->rx2 = NULL;
    const uint64_t created_ms = s->created_ms;
    session_fill(s, r);
    made_before(s, created_ms);
    subs_renew(s, m);
}

/* The session that takes in what comes. s: the one that is here, or NULL. */
static struct session *session_ready(struct shard *sh, struct session *s, const struct record_session *r,
                                     const struct rpc_parcel *m)
{
    if (!s) {
        s = session_new(sh, r->client_id, 0);
        session_fill(s, r);
    } else if (parcel_is_address(s->parcel)) {
        session_renew(s, r, m);
    } else if (!m->is_address) {
        COUNT(sh, SESSION_MERGED);
    }
    if (s->conn) /* doubles are looked for among what the session has */
        replay_hurry(s->conn);
    return s;
}

/* An attempt of the same holder that was given up before its CUT, or is to be. */
static struct parcel *attempt_find(struct shard *sh, const struct parcel_in *in, const struct rpc_parcel *m)
{
    struct parcel *p = parcel_find(sh, m->client_id, &in->from, m->number, PARCEL_ARRIVING);
    if (p)
        return p;
    p = parcel_find(sh, m->client_id, &in->from, m->number, PARCEL_ARRIVED);
    return p && p->in.is_broken && !p->in.is_cut ? p : NULL;
}

/* What is known of messages that are here goes on with the new parcel. */
static void succeed(struct parcel *p, struct parcel *old)
{
    if (!old || old->state == PARCEL_ARRIVING)
        return;
    p->deferred = old->deferred;
    old->deferred = NULL;
    parcel_succeed(p, old);
}

/* Whoever connected here asked for a new session, and did so later than that one was used. */
static bool is_moot(const struct session *s, const struct record_session *r)
{
    return !session_is_leaving(s) && s->clean_start && (s->conn || s->created_ms > r->offline_since_ms);
}

/* Ours leaves for where that one comes from. Of two that cross the one that comes for the newer claim does
 * so, and the other one stays. */
static bool is_coming(const struct parcel *ours, const struct parcel_in *in, uint64_t claim)
{
    return node_id_eq(&ours->peer, &in->from) && (!claim || claim >= ours->claim);
}

static bool is_welcome(struct shard *sh, struct session *s, const struct parcel_in *in,
                       const struct rpc_parcel *m, uint64_t claim)
{
    if (sh->partitions || import_is_over(sh, &in->from, m->number, m->stamp))
        return false;
    if (s && in->stamp && session_is_leaving(s) && !parcel_is_address(s->parcel)) { /* its client is here */
        if (!node_id_eq(&s->parcel->peer, &in->from))
            parcel_call_off(sh, s->parcel);
        parcel_settle_for(sh, s->parcel);
    }
    if (!m->is_address) /* ours may be wanted elsewhere, and so will that one be */
        return !s || !session_is_leaving(s) ||
               (parcel_is_address(s->parcel) ? !claim || claim >= s->parcel->claim
                                             : is_coming(s->parcel, in, claim));
    return s && !session_is_leaving(s); /* without one it may have moved on, and the arbiter not know yet */
}

/* The client has gone on elsewhere from here, and what comes is a session that it had before: the newest one
 * cannot be reached. The client gets a new one, as when nothing had come. */
static bool is_out_of_reach(const struct session *s, const struct rpc_parcel *m)
{
    return s && parcel_is_address(s->parcel) && !m->is_address && m->stamp && m->stamp < s->stamp;
}

/* Was the client last where the session comes from, and is not here now? Older nodes do not say when. */
static bool is_latest(const struct session *s, const struct parcel_in *in, const struct rpc_parcel *m,
                      uint64_t here)
{
    if (m->is_address || (s && s->conn))
        return false;
    return m->stamp ? m->stamp >= here : in->stamp > 0;
}

/* What follows is not taken either: the holder keeps it, and asks anew where it is to go. */
static void refuse(struct shard *sh, const struct parcel_in *in, const struct rpc_parcel *m)
{
    parcel_refuse(sh, &in->from, m);
    parcel_break_off(sh, m->client_id, &in->from, m->number);
}

/* Ours was made when the client had last been at the holder, so it had given up its connection there by then.
 * Since an earlier attempt ours counts as made when theirs was. */
static uint64_t unseen_ms(const struct session *s, const struct parcel_in *in, const struct rpc_parcel *m,
                          const struct parcel *again)
{
    const uint64_t there_ms = hlc_own_ms(&s->shard->node->hlc, m->stamp),
                   slack_ms = in->skew.doubt_ms + TURN_MS_MAX;
    const uint64_t since_ms = again && again->in.unseen_ms ? again->in.unseen_ms : s->created_ms + slack_ms;
    return m->stamp && there_ms + TURN_MS_MAX + slack_ms < since_ms ? since_ms : 0;
}

/* Nothing else of it is stored without its record, nor that without the subscriptions and the ids of QoS 2:
 * after a crash it would count as the newer copy, whose client has ended or released them. */
static void session_store(struct session *s)
{
    if (!session_is_persistent(s))
        return;
    persist_session(s);
    if (s->rx2)
        persist_touch(s);
    for (uint32_t i = 0; i < s->subs_n; i++)
        persist_sub(s->subs[i]);
}

/* Another copy has come since ours left: the session has subscriptions that this one never had. */
static bool is_second_copy(const struct parcel *p)
{
    const struct parcel *other = p->older;
    while (other && !other->in.is_older &&
           (other->state != PARCEL_ARRIVING || other->is_address || other->in.is_open_again))
        other = other->older;
    return other != NULL;
}

/* All but the messages. here: the newest claim whose client has used what is here. */
static void contents_take(struct parcel *p, const struct rpc_parcel *m, const struct record_session *r,
                          const struct state *t, uint64_t here)
{
    struct session *s = p->session;
    if (!p->is_address) /* what the client has had since is known where its session is, not there */
        made_before(s, r->created_ms);
    if (p->in.is_merging && p->in.is_latest)
        expiry_take(s, r);
    if (p->in.is_merging && p->in.is_latest && t->ours == s->number && !is_second_copy(p))
        subs_renew(s, m);
    else
        subs_take(s, m);
    state_take(p, t, m->stamp > here);
}

void parcel_begin(struct shard *sh, const struct parcel_in *in, const struct rpc_parcel *m)
{
    struct record_session r;
    struct state state;
    if (!state_read(&state, m->state) || !record_session_read(&r, m->session)) {
        LOG(sh->node->conf.log, LOG_ERROR, "cluster malformed session taken over");
        refuse(sh, in, m);
        return;
    }
    record_session_shift(&r, in->skew.ahead_ms);
    r.created_ms -= in->skew.doubt_ms; /* what was published before is not for it: in doubt, it is */
    struct session *s = bytes_eq(r.client_id, m->client_id) ? session_find(sh, m->client_id) : NULL;
    if (s && in->stamp && !m->is_address) /* a CONNECT waits that will end it in any case */
        s = parcel_disconnect(sh, s, m->client_id);
    const uint64_t here = parcel_last_used(s);
    if (!is_welcome(sh, s, in, m, state.claim)) {
        refuse(sh, in, m);
        record_session_fini(&r);
        return;
    }
    const bool is_older = is_out_of_reach(s, m);
    if (is_older)
        s->is_unheard = parcel_is_outdated(s);
    bool is_back = s && parcel_is_address(s->parcel), is_merging = s && !is_back;
    bool moot = is_merging && is_moot(s, &r);
    s = session_ready(sh, s, &r, m);
    struct parcel *again = attempt_find(sh, in, m);
    struct parcel *old = s->parcel, *p = parcel_new(s, &in->from, m->number, m->token, PARCEL_ARRIVING);
    const struct import *known = import_find(sh, &in->from, m->number);
    p->in.is_merging = is_merging;
    p->is_address = m->is_address;
    p->claim = state.claim;
    p->in.committed = state.committed;
    p->in.next = state.next;
    p->in.claimed = m->stamp > here ? m->stamp : here;
    p->in.claimed_before = here;
    p->in.is_latest = is_latest(s, in, m, here);
    p->in.skip_below = known ? known->next : 0;
    s->stamp = in->stamp > s->stamp ? in->stamp : s->stamp;
    p->in.is_moot = moot;
    p->in.hold_ms = in->hold_ms;
    p->in.is_older = is_older && state.ours != s->number; /* else what we have handed over may be with it */
    p->in.unseen_ms = is_merging && !p->in.is_latest ? unseen_ms(s, in, m, again) : 0;
    const bool knows = again && again == old && !again->in.is_open_again; /* what is here */
    if (again)
        parcel_restart(p, again);
    else
        succeed(p, old);
    s->may_be_split |= m->may_be_split;
    s->has_address = true;
    if (!is_merging || p->in.is_latest) /* else the newest one may still come */
        s->is_unheard = m->is_unheard;
    if (!p->in.is_moot)
        contents_take(p, m, &r, &state, here);
    p->in.ours_end = s->q ? s->q->next : 0;
    /* With an earlier attempt some of it may have come from there, and does not come again. */
    if (s->q && !again && (is_back || (!p->in.skip_below && is_merging && p->in.is_latest)))
        p->in.caught_below = s->q->next;
    if (p->in.is_merging && !knows)
        parcel_doubles_add(p);
    session_store(s);
    import_note(sh, p);
    if (!s->conn)
        session_timer_start(s);
    will_tell(s);
    record_session_fini(&r);
}
