/* SPDX-License-Identifier: Apache-2.0 */
#include "node/watch/fleet_watch.h"

#include "node/auth/jwt.h"
#include "node/core/access/gate.h"
#include "node/core/session/session.h"
#include "proto/base/hash.h"
#include "proto/base/tenant_id.h"
#include "node/kit/utf8_cut.h"

#include <stdlib.h>

enum {
    OBSERVATIONS_MAX = 8192, /* of a batch; refusals get half, so that strangers hide no device */
    OBSERVATIONS_INDEXED = 256,
    WALK_EVERY_MS = 1000,
    WALK_SLOTS_A_TICK = 512,
    WALK_SUBSCRIPTIONS_MAX = 8,
    /* When more connections end than this burst and one a tick, only some ticks observe their ends. */
    ENDS_BURST = 256,
    ENDS_ONE_TICK_IN = 8,
};

struct fleet_watch {
    struct fleet_batch *finished; /* atomic */
    uint32_t wanted;              /* atomic: the bytes of the next `sampling` */
    struct fleet_sampling sampling;
    struct fleet_batch *batch;            /* NULL while it would be empty */
    uint16_t index[OBSERVATIONS_INDEXED]; /* by a hash: where the batch may have the same client */
    int32_t ends_left;                    /* negative in a storm */
    uint32_t walk_slot;
    uint64_t walk_due_ms;
};
static_assert(sizeof(struct fleet_sampling) == sizeof(uint32_t), "one atomic store sets the sampling");

static struct fleet_watch *fleet_watch_of(const struct shard *sh)
{
    return sh->points.state[FEATURE_FLEET];
}

/* ---- batches ---- */

static struct fleet_batch *batch_get(struct fleet_watch *w)
{
    if (!w->batch)
        w->batch = mem_zalloc(sizeof *w->batch);
    return w->batch;
}

void fleet_batch_free(struct fleet_batch *b)
{
    if (!b)
        return;
    free(b->observations);
    free(b->reasons);
    buffer_fini(&b->users);
    free(b);
}

static void observation_add(struct fleet_watch *w, struct fleet_observation o, struct bytes user)
{
    struct fleet_batch *b = batch_get(w);
    uint16_t *at = &w->index[(o.keys[FLEET_BY_ID] ^ o.keys[FLEET_BY_USER] ^ o.origin) % OBSERVATIONS_INDEXED];
    struct fleet_observation *same = *at < b->observations_n ? &b->observations[*at] : NULL;
    if (same && memcmp(same->keys, o.keys, sizeof o.keys) == 0 && same->origin == o.origin &&
        same->worked == o.worked && same->failed == o.failed && same->is_retired == o.is_retired &&
        same->is_unlisted == o.is_unlisted)
        return;
    if (b->observations_n >= (o.worked ? OBSERVATIONS_MAX : OBSERVATIONS_MAX / 2))
        return;
    if (user.n && user.n <= UINT8_MAX) {
        o.user_at = (uint32_t)b->users.n;
        o.user_n = (uint8_t)user.n;
        buffer_put(&b->users, user);
    }
    b->observations = mem_room(b->observations, b->observations_n, &b->observations_cap, sizeof o);
    *at = (uint16_t)b->observations_n;
    b->observations[b->observations_n++] = o;
}

/* Returns NULL if the batch has too many reasons. */
static struct fleet_reason *batch_reason(struct fleet_batch *b, enum fleet_step kind, const char *text)
{
    for (uint32_t i = 0; i < b->reasons_n; i++)
        if (b->reasons[i].kind == kind && strncmp(b->reasons[i].text, text, JOURNAL_TEXT_MAX - 1) == 0)
            return &b->reasons[i];
    if (b->reasons_n == FLEET_REASONS_MAX)
        return NULL;
    b->reasons = mem_room(b->reasons, b->reasons_n, &b->reasons_cap, sizeof *b->reasons);
    struct fleet_reason *r = &b->reasons[b->reasons_n++];
    *r = (struct fleet_reason){.kind = kind};
    memcpy(r->text, text, strnlen(text, JOURNAL_TEXT_MAX - 1));
    return r;
}

static void reason_count(struct shard *sh, enum fleet_step kind, const char *text, struct bytes client)
{
    struct fleet_reason *r = batch_reason(batch_get(fleet_watch_of(sh)), kind, text);
    if (!r)
        return;
    r->count++;
    if (client.n && r->clients_n < FLEET_CLIENTS_MAX)
        bytes_put((uint8_t *)r->clients[r->clients_n++], utf8_cut(client, FLEET_NAME_MAX - 1));
}

/* ---- clients ---- */

/* An id that Covey has assigned tells the operator less than the user name. `s` may be NULL. */
static struct bytes client_label(const struct session *s)
{
    if (s && s->conn && s->conn->credential.has_assigned_id && s->username)
        return jwt_name_shown(bytes_str(s->username));
    return s ? session_id(s) : bytes_of(NULL, 0);
}

static uint64_t fleet_hash(struct bytes b, uint64_t seed)
{
    return hash_bytes(b.p, b.n, seed);
}

static uint32_t origin_hash(const struct settings *listener, uint64_t address_hash)
{
    return (uint32_t)fleet_hash(bytes_str(listener->listener), address_hash);
}

/* Returns false if the client is in no sample. The id counts without its tenant, which a refused client
 * lacks. */
static bool client_identify(struct fleet_observation *o, const struct conn *c, struct bytes id,
                            struct bytes user)
{
    const struct fleet_sampling sampling = fleet_watch_of(c->shard)->sampling;
    const uint64_t address = fleet_hash(bytes_str(c->peer.address), 0);
    *o = (struct fleet_observation){
        .keys = {[FLEET_BY_ID] = id.n ? (uint32_t)fleet_hash(client_id_bare(id), 0) : 0,
                 [FLEET_BY_USER] = (uint32_t)fleet_hash(user, address)}};
    for (enum fleet_view v = 0; v < FLEET_VIEWS; v++)
        if (!fleet_key_is_sampled(o->keys[v], sampling.shifts[v]))
            o->keys[v] = 0;
    if (!(o->keys[FLEET_BY_ID] | o->keys[FLEET_BY_USER]) || c->settings->is_internal)
        return false;
    o->origin = origin_hash(c->settings, address);
    return true;
}

/* A withdrawn subscription shows in no packet, so the ACL is asked. */
static void subscriptions_observe(struct fleet_observation *o, struct session *s)
{
    const char *denial = NULL;
    for (uint32_t i = 0; i < s->subs_n && i < WALK_SUBSCRIPTIONS_MAX && !denial; i++)
        denial = gate_subscription_denial(s->shard, s->subs[i]);
    *(denial ? &o->failed : &o->worked) |= 1u << FLEET_RECEIVE;
    if (denial && !(s->conn->outcomes & CONN_WITHDRAWN))
        reason_count(s->shard, FLEET_RECEIVE, denial, client_label(s));
}

static void outcomes_observe(struct fleet_observation *o, unsigned outcomes)
{
    o->worked |= 1u << FLEET_LOGIN | (outcomes & CONN_OBSERVED ? 0 : 1u << FLEET_CONNECT) |
                 (outcomes & CONN_PUBLISHED ? 1u << FLEET_PUBLISH : 0) |
                 (outcomes & CONN_SUBSCRIBED ? 1u << FLEET_SUBSCRIBE : 0);
    o->failed |= (outcomes & CONN_PUBLISH_DENIED ? 1u << FLEET_PUBLISH : 0) |
                 (outcomes & CONN_SUBSCRIBE_DENIED ? 1u << FLEET_SUBSCRIBE : 0);
}

/* Of a replicated session, the edge knows the packets and the leader knows the subscriptions. */
static void conn_observe(struct conn *c, enum conn_end end)
{
    struct fleet_observation o;
    struct session *s = c->session;
    if (client_identify(&o, c, session_id(s), bytes_str(c->username))) {
        o.is_retired = end == CONN_END_BANNED;
        o.is_unlisted = c->outcomes & CONN_USER_DELETED;
        if (!c->is_tunnel)
            outcomes_observe(&o, c->outcomes);
        if (o.keys[FLEET_BY_ID] && !s->is_proxy && end == CONN_END_NONE)
            subscriptions_observe(&o, s);
        observation_add(fleet_watch_of(c->shard), o, bytes_of(NULL, 0));
    }
    c->outcomes = CONN_OBSERVED | (o.failed & 1u << FLEET_RECEIVE ? CONN_WITHDRAWN : 0);
}

static void sessions_observe(struct shard *sh, struct fleet_watch *w)
{
    if (!w->walk_slot && sh->now_ms < w->walk_due_ms)
        return;
    if (!w->walk_slot)
        w->walk_due_ms = sh->now_ms + WALK_EVERY_MS;
    for (uint32_t i = 0; i < WALK_SLOTS_A_TICK; i++) {
        const uint32_t slot = w->walk_slot++, own = sh->session_slots.n;
        if (slot >= own + sh->proxy_slots.n) {
            w->walk_slot = 0;
            return;
        }
        const struct session *s =
            slot < own ? slotmap_at(&sh->session_slots, slot) : slotmap_at(&sh->proxy_slots, slot - own);
        if (s && s->conn && s->conn->session == s && !session_is_inactive(s))
            conn_observe(s->conn, CONN_END_NONE);
    }
}

/* ---- hooks ---- */

static void fleet_on_closed(struct shard *sh, const struct told_closed *t)
{
    struct fleet_watch *w = fleet_watch_of(sh);
    if (!t->conn->session)
        return;
    w->ends_left -= w->ends_left > -ENDS_BURST;
    conn_observe(t->conn, (enum conn_end)t->end);
}

static void fleet_on_refused(struct shard *sh, const struct told_refused *t)
{
    const struct conn *c = t->conn;
    const struct bytes user =
        c->username || c->session || !t->client_id.p ? bytes_str(c->username) : sh->connecting_user;
    const bool is_temporary = t->code == RC_SERVER_UNAVAILABLE || t->code == RC_SERVER_BUSY ||
                              t->code == RC_CONNECTION_RATE_EXCEEDED || t->code == RC_USE_ANOTHER_SERVER;
    const enum fleet_step step = is_temporary ? FLEET_SERVICE : FLEET_LOGIN;
    struct fleet_observation o;
    reason_count(sh, step, t->text,
                 t->client_id.n ? t->client_id
                 : user.n       ? jwt_name_shown(user)
                                : bytes_str(c->peer.address));
    if (!client_identify(&o, c, t->client_id, user))
        return;
    o.failed = (uint8_t)(1u << step);
    o.is_retired = t->code == RC_BANNED;
    observation_add(fleet_watch_of(sh), o, user);
}

void fleet_watch_on_blocked(struct shard *sh, const struct settings *listener, const char *address,
                            const char *why)
{
    struct fleet_watch *w = fleet_watch_of(sh);
    if (!w || !w->sampling.is_enabled)
        return;
    const struct fleet_observation o = {.origin = origin_hash(listener, fleet_hash(bytes_str(address), 0)),
                                        .failed = 1u << FLEET_CONNECT};
    reason_count(sh, FLEET_CONNECT, why, bytes_str(address));
    observation_add(w, o, bytes_of(NULL, 0));
}

static const char *event_text(enum journal_what what, const char *text)
{
    return text ? text : journal_default_text(what) ? journal_default_text(what) : journal_name(what);
}

/* A stricter setting makes these faults of packets that were good before. */
static bool fault_is_by_setting(uint32_t code)
{
    return code == RC_PACKET_TOO_LARGE || code == RC_QOS_NOT_SUPPORTED || code == RC_RETAIN_NOT_SUPPORTED ||
           code == RC_TOPIC_NAME_INVALID;
}

static void fleet_on_noted(struct shard *sh, const struct told_noted *t)
{
    const bool is_denied = t->what == JOURNAL_PUBLISH_DENIED ||
                           (t->what == JOURNAL_FAULT && t->session && fault_is_by_setting(t->detail));
    enum fleet_step kind;
    if (is_denied && t->conn)
        t->conn->outcomes |= CONN_PUBLISH_DENIED;
    if (is_denied)
        kind = FLEET_PUBLISH;
    else if (t->what == JOURNAL_SUBSCRIBE_DENIED || t->what == JOURNAL_SUBSCRIBE_REFUSED)
        kind = FLEET_SUBSCRIBE;
    else if (t->what == JOURNAL_DELIVERY_DENIED)
        kind = FLEET_RECEIVE;
    else if (journal_ring_of(t->what) == JOURNAL_MESSAGES && journal_trace_word(t->what))
        kind = FLEET_DROP;
    else
        return;
    reason_count(sh, kind, event_text(t->what, t->text), client_label(t->session));
}

static void fleet_on_dropped(struct shard *sh, const struct told_dropped *t)
{
    if (t->why != JOURNAL_NO_LOCAL)
        reason_count(sh, FLEET_DROP, event_text(t->why, t->text), client_label(t->session));
}

static void fleet_hooks_set(struct shard *sh, const struct fleet_watch *w)
{
    const bool is_on = w->sampling.is_enabled;
    const bool sees_ends = w->ends_left > 0 || w->sampling.is_thorough ||
                           hash_u64(sh->now_ms, sh->number) % ENDS_ONE_TICK_IN == 0;
    points_on_closed(sh, FEATURE_FLEET, is_on && sees_ends ? fleet_on_closed : NULL);
    points_on_refused(sh, FEATURE_FLEET, is_on ? fleet_on_refused : NULL);
    points_on_noted(sh, FEATURE_FLEET, is_on ? fleet_on_noted : NULL);
    points_on_dropped(sh, FEATURE_FLEET, is_on ? fleet_on_dropped : NULL);
}

static void fleet_on_tick(struct shard *sh, const struct told_tick *t)
{
    struct fleet_watch *w = fleet_watch_of(sh);
    const uint32_t wanted = __atomic_load_n(&w->wanted, __ATOMIC_RELAXED);
    (void)t;
    if (!wanted && !w->sampling.is_enabled)
        return;
    memcpy(&w->sampling, &wanted, sizeof wanted);
    w->ends_left += w->ends_left < ENDS_BURST;
    fleet_hooks_set(sh, w);
    if (w->sampling.is_enabled)
        sessions_observe(sh, w);
    if (w->batch && !__atomic_load_n(&w->finished, __ATOMIC_RELAXED)) {
        __atomic_store_n(&w->finished, w->batch, __ATOMIC_RELEASE);
        w->batch = NULL;
    }
}

static void fleet_on_end(struct shard *sh, const struct told_end *t)
{
    struct fleet_watch *w = fleet_watch_of(sh);
    (void)t;
    fleet_batch_free(w->batch);
    fleet_batch_free(w->finished);
    free(w);
    points_state_set(sh, FEATURE_FLEET, NULL);
}

void fleet_watch_attach(struct shard *sh)
{
    struct fleet_watch *w = mem_zalloc(sizeof *w);
    w->ends_left = ENDS_BURST;
    points_state_set(sh, FEATURE_FLEET, w);
    points_on_tick(sh, FEATURE_FLEET, fleet_on_tick);
    points_on_end(sh, FEATURE_FLEET, fleet_on_end);
}

struct fleet_batch *fleet_watch_exchange(struct shard *sh, struct fleet_sampling sampling)
{
    struct fleet_watch *w = fleet_watch_of(sh);
    uint32_t wanted;
    memcpy(&wanted, &sampling, sizeof wanted);
    __atomic_store_n(&w->wanted, wanted, __ATOMIC_RELAXED);
    return __atomic_exchange_n(&w->finished, NULL, __ATOMIC_ACQUIRE);
}
