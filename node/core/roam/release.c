/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/release.h"

#include "node/core/access/login_order.h"
#include "node/core/access/owner.h"
#include "node/core/conn_i.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/roam/claim_tell.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/notice.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/session/will.h"
#include "node/core/shard_i.h"

#include <stdlib.h>

enum { WILL_WAIT_MS = 250 /* less than a claim waits by default */ };

static void answer(struct shard *sh, struct release *r)
{
    forward_flush(sh); /* the answer waits for what was forwarded before it, also in this turn */
    shard_mesh_call(sh, r->done, free, r);
}

static void wait_for_streams(struct shard *sh, void *arg)
{
    struct release *r = arg;
    r->since_ms = sh->now_ms;
    list_push(&sh->releases, &r->link);
}

static bool is_through(struct shard *sh, const struct release *r)
{
    if (!sh->partitions || sh->now_ms >= r->since_ms + WILL_WAIT_MS)
        return true;
    const struct session *s = session_find(sh, release_id(r));
    return !(s && s->is_in_doubt) && !notice_is_pending(sh, release_id(r)) &&
           source_has_delivered(&sh->partitions->local, r->since_ms);
}

void releases_step(struct shard *sh)
{
    list_each_safe (l, &sh->releases) {
        struct release *r = container_of(l, struct release, link);
        if (!is_through(sh, r))
            return;
        list_del(l);
        answer(sh, r);
    }
}

void releases_fini(struct shard *sh)
{
    list_each_safe (l, &sh->releases)
        free(container_of(l, struct release, link));
}

/* A claimant that has waited for a while asks again. */
static bool is_repeated(const struct shard *sh, const struct release *r)
{
    list_each (l, &sh->releases)
        if (bytes_eq(release_id(container_of(l, struct release, link)), release_id(r)))
            return true;
    return false;
}

/* The claim is older than the session's. A CONNECT that waits is newer whatever the clocks say: its node
 * claims the id again, or gets it at once if it cannot do that. */
static bool is_outdated(const struct session *s, const struct release *r)
{
    return r->stamp && r->stamp < s->stamp && (!r->token || r->claims_again);
}

static bool claimant_read(struct owner *who, const struct release *r)
{
    return owner_read(who, bytes_of(r->client_id + r->client_id_n, r->owner_n));
}

/* A node of 0.2.0 does not say who claims. */
static bool is_denied(const struct session *s, const struct release *r)
{
    struct owner who;
    if (!s->conn && (!session_is_persistent(s) || session_is_over(s)))
        return false;
    if (!r->owner_n)
        return s->was_contested && !r->token;
    return !claimant_read(&who, r) || (!owner_lets(s, &who) && !owner_displaces(s, &who));
}

static void deny(struct session *s, struct release *r)
{
    if (r->stamp < HLC_STAMP_MAX)
        hlc_see(&s->shard->node->hlc, r->stamp);
    claim_tell_held(s);
    will_tell(s);
    r->is_denied = true;
    answer(s->shard, r);
}

/* Returns s, or NULL if the session has ended with its connection. */
static struct session *disconnect(struct session *s, struct release *r)
{
    struct shard *sh = s->shard;
    struct owner who;
    r->had_connection = true;
    r->was_same_user = claimant_read(&who, r) && bytes_eq(who.username, bytes_str(s->username));
    COUNT(sh, SESSION_TAKENOVER);
    conn_close(s->conn, RC_SESSION_TAKEN_OVER, "Another connection uses this Client Identifier",
               CONN_END_TAKEN_OVER); /* [MQTT-3.1.4-3] */
    return session_find(sh, release_id(r));
}

/* Whether the CONNECT of this claim still waits. Otherwise the client may have published at its new node. */
static bool claimant_waits(const struct shard *sh, const struct release *r)
{
    const uint64_t now_ms = sh->wall_ms + (uint64_t)hlc_lead_ms(&sh->node->hlc);
    return r->token && now_ms < hlc_ms(r->stamp) + WILL_WAIT_MS;
}

/* Ends the connection. Returns s, or NULL if the session has ended, or is left to an inquiry. */
static struct session *connection_release(struct session *s, struct release *r)
{
    struct shard *sh = s->shard;
    const bool is_late = !claimant_waits(sh, r);
    if (is_late) /* this claim was missed, as over a broken link */
        s->link_changes = shard_link_changes(sh) - 1;
    if (s->conn)
        s = disconnect(s, r);
    if (!s || (!s->is_in_doubt && !session_has_end_to_report(s)))
        return s;
    if (is_late)
        return r->clean_start && session_is_persistent(s) ? s : NULL;
    session_settle(s, CLIENT_IS_GONE);
    return session_find(sh, release_id(r));
}

static void release_now(struct shard *sh, void *release)
{
    struct release *r = release;
    struct session *s = session_find(sh, release_id(r));
    r->has_left = !s && r->owner_n;
    if (s && is_denied(s, r)) {
        s->was_contested = 1;
        deny(s, r);
        return;
    }
    if (s && login_is_superseded(s, r->waited_ms, CONNECTS_APART_MS)) {
        r->is_superseded = true;
        deny(s, r);
        return;
    }
    if (s && is_outdated(s, r)) {
        r->newer_stamp = s->stamp;
        if (!r->token)
            claim_tell_again(s);
        answer(sh, r);
        return;
    }
    const bool had_will = s && s->will;
    if (s)
        s = connection_release(s, r);
    if (s && (r->clean_start || !session_is_persistent(s))) {
        const bool is_recorded = s->is_recorded;
        COUNT(sh, SESSION_DISCARDED);
        session_end(s);
        if (is_recorded) {
            persist_call(sh, wait_for_streams, NULL, r);
            return;
        }
    } else if (s && s->will) { /* its delay is still running [MQTT-3.1.3-9] */
        will_drop(s);
        persist_session(s);
    }
    if (had_will || notice_is_pending(sh, release_id(r)) || is_repeated(sh, r))
        wait_for_streams(sh, r);
    else
        answer(sh, r);
}

/* The client may have sent DISCONNECT before it connected to the claimant. */
void release_run(struct shard *sh, void *release)
{
    const struct session *s = session_find(sh, release_id(release));
    if (s && s->conn)
        shard_call_after_input(sh, release_now, release);
    else
        release_now(sh, release);
}
