/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/conn_i.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/address.h"
#include "node/core/roam/parcel_i.h"
#include "node/core/session/persist.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* The holder: who wants a session, and whether he gets it at once. */

/* ---- there is nothing to hand over ---------------------------------------------------------------- */

static void none_send(struct shard *sh, const struct parcel_order *o, bool is_address)
{
    struct rpc_parcel m = {.token = o->token,
                           .kind = RPC_PARCEL_NONE,
                           .client_id = parcel_order_id(o),
                           .is_address = is_address};
    parcel_send(sh, &o->peer, &m);
}

void parcel_none_send(struct shard *sh, const struct parcel_order *o)
{
    none_send(sh, o, false);
}

void parcel_elsewhere_send(struct shard *sh, const struct parcel_order *o)
{
    none_send(sh, o, true);
}

static void none_when_stored(struct shard *sh, void *arg)
{
    parcel_none_send(sh, arg);
    free(arg);
}

/* ---- it goes ------------------------------------------------------------------------------------- */

static void leave(struct shard *sh, struct session *s, const struct parcel_order *o)
{
    waves_give(s);
    struct parcel *old = s->parcel, *p = parcel_new(s, &o->peer, s->number, o->token, PARCEL_LEAVING);
    if (old) { /* it has only just come, or was leaving for another node: doubles may still come too */
        parcel_succeed(p, old);
    }
    persist_session(s); /* its client may be online elsewhere from now on, see load_times() */
    persist_hurry(sh);
    COUNT(sh, SESSION_HANDED_OVER);
    TELL(sh, session_moved, .session = s);
    parcel_leave(sh, p, o);
}

struct session *parcel_disconnect(struct shard *sh, struct session *s, struct bytes id)
{
    if (!s->conn)
        return s;
    COUNT(sh, SESSION_TAKENOVER);
    conn_close(s->conn, RC_SESSION_TAKEN_OVER, "Another connection uses this Client Identifier",
               CONN_END_TAKEN_OVER); /* [MQTT-3.1.4-3] */
    return session_find(sh, id);     /* it may have ended with its connection */
}

static void end_and_say_none(struct shard *sh, struct session *s, struct parcel_order *o)
{
    bool is_recorded = s->is_recorded;
    COUNT(sh, SESSION_DISCARDED);
    session_end(s);
    if (!is_recorded) {
        parcel_none_send(sh, o);
        free(o);
        return;
    }
    persist_call(sh, none_when_stored, NULL, o);
}

void parcel_out_ends(struct shard *sh, struct parcel *p)
{
    parcel_call_off(sh, p); /* the claimant waits for the rest */
    if (p->deferred)
        persist_call(sh, none_when_stored, NULL, p->deferred);
    p->deferred = NULL;
}

/* The CONNECT may wait longer than for the first answer: an empty piece. */
static void wait_send(struct shard *sh, const struct parcel_order *o)
{
    struct rpc_parcel m = {.token = o->token, .kind = RPC_PARCEL_QUEUE, .client_id = parcel_order_id(o)};
    if (o->token)
        parcel_send(sh, &o->peer, &m);
}

/* Said once more, without a claim that waits for an answer of its own. */
static bool is_known(const struct session *s, const struct parcel_order *o)
{
    const struct parcel *p = s->parcel;
    for (const struct parcel *at = p; at && !o->token; at = at->older)
        if (at->deferred && node_id_eq(&at->deferred->peer, &o->peer))
            return true;
    return p && !o->clean_start && p->state == PARCEL_LEAVING && node_id_eq(&p->peer, &o->peer) &&
           (!o->token || o->token == p->token);
}

/* The claimant has stored it, and its client has come there once more. To begin anew would forget which
 * members send there already: what they send would come by both ways. */
static bool is_there(const struct session *s, const struct parcel_order *o)
{
    const struct parcel *p = s->parcel;
    return p && !o->clean_start && p->state == PARCEL_LEAVING && p->out.step >= LEAVE_TAKEN &&
           node_id_eq(&p->peer, &o->peer);
}

/* One of its copies is only just coming, or it is leaving for somebody else who may have it already:
 * afterwards. NULL: nothing is in the way. */
static struct parcel *in_the_way(const struct session *s, const struct parcel_order *o)
{
    struct parcel *p = s->parcel;
    while (p && (parcel_may_go_on(p) || (p->state == PARCEL_LEAVING && node_id_eq(&p->peer, &o->peer))))
        p = p->older;
    return p;
}

/* Another node may still send what has come there since. Nobody waits for that, unless the session goes back
 * there: what waits there would come before what is older. But that node sends nothing before the session is
 * stored here, so when this store fails nobody waits for it either. NULL: the session is over. */
static struct session *close_early(struct shard *sh, struct session *s, const struct parcel_order *o)
{
    const struct bytes id = parcel_order_id(o);
    for (struct parcel *p = s ? s->parcel : NULL; p;) {
        bool is_back = node_id_eq(&p->peer, &o->peer);
        if (p->state != PARCEL_ARRIVING ||
            !(is_back ? p->in.is_cut && sh->persist.has_failed : p->in.is_open_again)) {
            p = p->older;
            continue;
        }
        parcel_arrived(sh, p);
        s = session_find(sh, id);
        p = s ? s->parcel : NULL;
    }
    return s;
}

/* It leaves for a node that does not take it, or cannot be heard, and its client has gone on to another one.
 */
static bool is_in_vain(const struct shard *sh, const struct session *s, const struct parcel_order *o)
{
    const struct parcel *p = s->parcel;
    return p && p->state == PARCEL_LEAVING && !p->is_address && !node_id_eq(&p->peer, &o->peer) &&
           (p->out.is_refused || (o->token && peers_is_absent(&sh->node->peers, &p->peer)));
}

/* The newest claim is the one that counts. */
static void defer(struct shard *sh, struct parcel *p, struct parcel_order *o)
{
    if (p->deferred && p->deferred->stamp > o->stamp) {
        free(o);
        return;
    }
    wait_send(sh, o);
    if (p->state == PARCEL_ARRIVING && p->in.is_cut && !p->deferred && p->until_ms > sh->now_ms + WANTED_MS)
        p->until_ms = sh->now_ms + WANTED_MS;
    free(p->deferred);
    p->deferred = o;
}

static void on_settled(struct shard *sh, void *arg, enum reason code)
{
    (void)code;
    parcel_release(sh, arg);
}

/* The ids of QoS 2 messages go with the session. One whose message is not stored yet may still be refused:
 * first that is settled, else the client's next attempt would be taken for a double. After a failed commit
 * the store does not try again at once: the claimant is to wait for that. */
static bool settle(struct shard *sh, const struct session *s, struct parcel_order *o)
{
    bool is_open = sh->persist.ops.ops > 0, is_sealed = sh->persist.in_flight;
    if (o->is_settled || !s->rx2 || !s->rx2->n || !(is_open || is_sealed))
        return false;
    struct pending *p = pending_new_call(on_settled, free, o);
    o->is_settled = true;
    wait_send(sh, o);
    if (is_open) {
        persist_await(sh, p);
        persist_hurry(sh);
    } else {
        persist_await_sealed(sh, p);
    }
    return true;
}

/* The claim behind the order is older than ours. When no CONNECT waits for it, it is about a copy of the
 * session that another node once had: ours stays, and the arbiter hears so. A CONNECT that waits is newer
 * than ours whatever the clocks say, and claims the id again. Who says that the session has ended is told
 * which one has not. */
static bool is_outdated(struct shard *sh, const struct session *s, const struct parcel_order *o)
{
    if (!o->stamp || o->stamp >= s->stamp || (o->token && !o->claims_again))
        return false;
    bool is_end = !o->token && o->clean_start && !session_is_leaving(s);
    struct rpc_parcel m = {.number = is_end ? s->number : 0,
                           .token = o->token,
                           .kind = RPC_PARCEL_NONE,
                           .client_id = parcel_order_id(o),
                           .stamp = s->stamp};
    if (o->token || is_end)
        parcel_send(sh, &o->peer, &m);
    if (!o->token)
        claim_tell_again(s);
    return true;
}

/* A will, or the event that the client is gone, has to be everywhere before the client says at its new node
 * that it is there [MQTT-4.6.0-5]. */
static void part(struct shard *sh, struct session *s, const struct parcel_order *o)
{
    struct parcel_news *n = parcel_news_new(PARCEL_PARTED, &o->peer, 0, parcel_order_id(o));
    parcel_disconnect(sh, s, parcel_order_id(o));
    memcpy(&n->order, o, sizeof *o + o->client_id_n);
    n->order.is_parted = true;
    forward_flush(sh);
    parcel_tell(sh, n);
}

void parcel_release(struct shard *sh, void *arg)
{
    struct parcel_order *o = arg;
    struct bytes id = parcel_order_id(o);
    struct session *s = session_find(sh, id);
    if (s && parcel_is_address(s->parcel)) {
        address_release(sh, s, o);
        return;
    }
    if (s && (is_known(s, o) || is_outdated(sh, s, o))) {
        free(o);
        return;
    }
    if (s && is_there(s, o)) {
        parcel_elsewhere_send(sh, o);
        free(o);
        return;
    }
    if (s && s->conn && !o->is_parted) {
        part(sh, s, o);
        free(o);
        return;
    }
    if (s && is_in_vain(sh, s, o)) {
        parcel_call_off(sh, s->parcel);
        parcel_settle_for(sh, s->parcel);
        if (parcel_is_address(s->parcel)) {
            address_release(sh, s, o);
            return;
        }
    }
    s = close_early(sh, s, o);
    struct parcel *first = s ? in_the_way(s, o) : NULL;
    if (first) {
        defer(sh, first, o);
        parcel_disconnect(sh, s, id);
        return;
    }
    if (s)
        s = parcel_disconnect(sh, s, id);
    if (s && settle(sh, s, o))
        return;
    if (s && (o->clean_start || !session_is_persistent(s))) {
        end_and_say_none(sh, s, o);
        return;
    }
    if (s && !sh->partitions) /* else it stays, and is imported */
        leave(sh, s, o);
    else
        parcel_none_send(sh, o);
    free(o);
}
