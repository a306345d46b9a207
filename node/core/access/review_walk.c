/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/review_walk.h"

#include "node/core/access/bans_change.h"
#include "node/core/access/client_attrs.h"
#include "node/core/access/gate_i.h"
#include "node/core/access/reserved_id.h"
#include "node/core/access/review_apply.h"
#include "node/core/access/review_denial.h"
#include "node/core/access/review_lag.h"
#include "node/core/access/vet.h"
#include "node/core/session/session.h"
#include "node/core/session/session_tenant.h"
#include "node/core/shard_i.h"
#include "node/kit/fair_queue.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    SLICE = 512,            /* places that one lane visits in a turn */
    WINDOW = 8,             /* questions of one lane that are under way */
    PACKETS_MAX = 64,       /* that wait for a review */
    TENANT_PACKETS_MIN = 8, /* of one tenant, that may wait even beyond PACKETS_MAX */
    RETRY_MS = 3000,
    SETTLE_MS = 10000, /* within this time after a change, an edge has probably reviewed its clients */
    STORED_PAUSE = 10, /* the pause after a walk over offline sessions is so many times its usual_ms */
    USUAL_MS_STEP = 50,
};

/* ---- places: an even one is the slot of a session, and an odd one that of a proxy ---- */

static uint32_t place_of(const struct session *s)
{
    return 2 * s->slot + s->is_proxy;
}

static struct session *session_at(const struct shard *sh, uint32_t place)
{
    return slotmap_at(place & 1 ? &sh->proxy_slots : &sh->session_slots, place / 2);
}

static uint32_t places_end(const struct shard *sh)
{
    return 2 * (sh->session_slots.n > sh->proxy_slots.n ? sh->session_slots.n : sh->proxy_slots.n);
}

static bool has_reviewer(const struct shard *sh)
{
    return sh->node->conf.vet && sh->node->conf.vet->changes;
}

/* The edge reviews a client whose session has a tunnel, or waits for one. */
static bool is_reviewed_here(const struct session *s)
{
    if (!has_reviewer(s->shard) || session_is_inactive(s))
        return false;
    if (s->conn ? s->conn->is_tunnel : s->is_proxy || s->awaits_edge)
        return false;
    return own_rights_of_session(s).credential.kind != CREDENTIAL_UNKNOWN || review_password_methods(s);
}

bool review_needs_sources(const struct session *s)
{
    const struct own_rights rights = own_rights_of_session(s);
    return rights.credential.kind == CREDENTIAL_SOURCE || review_password_methods(s) ||
           (s->shard->reviews.changes.has_acl_for_all && !rights.is_superuser) ||
           own_acl_token_text(rights.acl).n < acl_text(rights.acl).n;
}

/* ---- lanes ---- */

enum { REVIEW_QUEUES_MASK = (2 << REVIEW_RETRY) - 1 };

static void queue_push(struct review_lane *l, uint32_t place)
{
    if (l->at > l->n / 2) {
        memmove(l->places, l->places + l->at, (l->n - l->at) * sizeof *l->places);
        l->n -= l->at;
        l->end = l->end > l->at ? l->end - l->at : 0;
        l->at = 0;
    }
    l->places = mem_room(l->places, l->n, &l->cap, sizeof *l->places);
    l->places[l->n++] = place;
}

/* Puts the session into a lane that is a queue, unless it is there. */
static void queue_add(struct session *s, enum review_lane_id id)
{
    struct review_lane *l = &s->shard->reviews.lanes[id];
    gate_client(s->shard, s); /* makes s->ident */
    if (s->ident->review_queues >> id & 1)
        return;
    s->ident->review_queues |= 1u << id & REVIEW_QUEUES_MASK;
    queue_push(l, place_of(s));
    if (id != REVIEW_RETRY)
        l->end = l->n;
}

/* The session's review that is under way may have read its rows too early for this lane. */
static void queue_add_later(struct session *s, enum review_lane_id id)
{
    if (id == REVIEW_PACKETS)
        id = REVIEW_DENIED;
    else if (id >= REVIEW_RETRY)
        id = REVIEW_DUE;
    s->ident->next_queues |= 1u << id & REVIEW_QUEUES_MASK;
}

/* A walk that is under way goes once round from where it is. */
static void walk_start(struct shard *sh, enum review_lane_id id)
{
    struct review_lane *l = &sh->reviews.lanes[id];
    l->end = l->at;
    l->must_wrap = true;
    l->began_ms = sh->now_ms;
}

static uint32_t walk_next(struct shard *sh, struct review_lane *l)
{
    const uint32_t place = l->at++;
    if (l->must_wrap && l->at >= places_end(sh)) {
        l->must_wrap = false;
        l->at = 0;
    }
    if (review_lane_is_idle(l)) {
        l->at = l->end = 0;
        l->ended_ms = sh->now_ms;
        /* usual_ms at most doubles, so that a stall of a source causes no long pause. */
        const uint64_t took_ms = l->ended_ms - l->began_ms, most_ms = 2 * l->usual_ms + USUAL_MS_STEP;
        l->usual_ms = took_ms < most_ms ? took_ms : most_ms;
    }
    return place;
}

/* Moves the lane on by one place. Returns the session there if the lane is to review it, or NULL. */
static struct session *lane_next(struct shard *sh, enum review_lane_id id)
{
    struct review_lane *l = &sh->reviews.lanes[id];
    const bool is_queue = id <= REVIEW_RETRY;
    struct session *s = session_at(sh, is_queue ? l->places[l->at++] : walk_next(sh, l));
    if (s && is_queue) {
        if (!s->ident || !(s->ident->review_queues >> id & 1))
            return NULL;
        s->ident->review_queues &= ~(1u << id) & REVIEW_QUEUES_MASK;
    }
    if (id == REVIEW_BANNED || id == REVIEW_ATTRS)
        return s && (s->conn || id == REVIEW_ATTRS) && !session_is_inactive(s) ? s : NULL;
    if (!s || !is_reviewed_here(s))
        return NULL;
    if (id == REVIEW_LOCAL)
        return credential_is_local(own_rights_of_session(s).credential) || review_password_methods(s) ? s
                                                                                                      : NULL;
    return is_queue || ((id == REVIEW_CONNECTED) == (s->conn != NULL) && review_needs_sources(s)) ? s : NULL;
}

static uint32_t *tenant_packets(struct reviews *v, uint64_t tenant_key)
{
    return &v->tenant_packets[tenant_key % array_len(v->tenant_packets)];
}

/* A question that no operator has requested may wait behind many others, and raises no alarm meanwhile. Its
 * answer will be ignored. */
static void unrequested_question_abandon(struct gate_ident *i)
{
    if (!i->reviewed || container_of(i->reviewed, struct review, session)->lane == REVIEW_REQUESTED)
        return;
    *i->reviewed = NULL;
    i->reviewed = NULL;
}

/* A session has one question under way at most, so answers cannot overtake each other. */
static void sources_ask(struct session *s, enum review_lane_id id)
{
    struct shard *sh = s->shard;
    const struct vet_ops *ops = sh->node->conf.vet;
    gate_client(sh, s);
    if (id == REVIEW_REQUESTED)
        unrequested_question_abandon(s->ident);
    if (s->ident->reviewed) {
        queue_add_later(s, id);
        return;
    }
    struct review *r = review_new(s);
    s->ident->review_queues &= REVIEW_QUEUES_MASK & ~(1u << REVIEW_DENIED); /* this review serves for it */
    r->lane = (uint8_t)(id != REVIEW_REQUESTED && review_denial_waits(s) ? REVIEW_PACKETS : id);
    if (r->lane == REVIEW_PACKETS)
        ++*tenant_packets(&sh->reviews, review_tenant_key(r));
    sh->reviews.lanes[r->lane].under_way++;
    ops->review_later(ops->ctx, r);
}

static void review_here(struct session *s)
{
    struct shard *sh = s->shard;
    const uint32_t place = place_of(s);
    if (s->ident && s->ident->reviewed)
        queue_add_later(s, REVIEW_DUE);
    if (!review_now(s) && session_at(sh, place))
        queue_add(s, REVIEW_DUE);
}

static void settings_review(struct session *s)
{
    reserved_id_log(s);
    if (s->conn)
        review_attrs_settings(s->conn);
}

static void lanes_run(struct shard *sh);

static void on_next_slice(struct shard *sh, void *unused)
{
    (void)unused;
    sh->reviews.is_called = false;
    lanes_run(sh);
}

static bool lane_may_go_on(const struct review_lane *l)
{
    return !review_lane_is_idle(l) && l->under_way + l->failed < WINDOW;
}

static void lane_run(struct shard *sh, enum review_lane_id id)
{
    struct reviews *v = &sh->reviews;
    for (uint32_t steps = 0; steps < SLICE && lane_may_go_on(&v->lanes[id]); steps++) {
        struct session *s = lane_next(sh, id);
        if (s && id == REVIEW_BANNED)
            ban_check(s->conn);
        else if (s && id == REVIEW_ATTRS)
            settings_review(s);
        else if (s && id != REVIEW_LOCAL && v->changes.has_sources)
            sources_ask(s, id);
        else if (s)
            review_here(s);
    }
    if (lane_may_go_on(&v->lanes[id]) && !v->is_called) {
        v->is_called = true;
        shard_call(sh, sh->number, on_next_slice, NULL);
    }
}

static void lanes_run(struct shard *sh)
{
    for (enum review_lane_id id = 0; id < REVIEW_PACKETS; id++)
        lane_run(sh, id);
}

/* ---- what makes a review due ---- */

static void sources_walk(struct shard *sh)
{
    walk_start(sh, REVIEW_CONNECTED);
    walk_start(sh, REVIEW_STORED);
}

static void change_note(struct shard *sh, uint64_t *settled_ms)
{
    sh->reviews.round++;
    *settled_ms = sh->now_ms + SETTLE_MS;
}

static void changes_take(struct shard *sh, const struct vet_changes *now)
{
    struct reviews *v = &sh->reviews;
    if (now->users != v->changes.users) {
        change_note(sh, &v->users_settled_ms);
        walk_start(sh, REVIEW_LOCAL);
    }
    if (now->sources != v->changes.sources) {
        change_note(sh, &v->sources_settled_ms);
        sources_walk(sh);
    }
    v->changes = *now;
    v->had_sources |= now->has_sources;
}

static void intervals_check(struct shard *sh)
{
    struct reviews *v = &sh->reviews;
    const struct review_lane *connected = &v->lanes[REVIEW_CONNECTED], *stored = &v->lanes[REVIEW_STORED];
    const uint64_t interval_ms = v->changes.interval_ms;
    if (interval_ms && review_lane_is_idle(connected) && sh->now_ms >= connected->began_ms + interval_ms)
        walk_start(sh, REVIEW_CONNECTED);
    if (interval_ms && review_lane_is_idle(stored) && sh->now_ms >= stored->began_ms + interval_ms &&
        sh->now_ms >= stored->ended_ms + STORED_PAUSE * stored->usual_ms)
        walk_start(sh, REVIEW_STORED);
    if (sh->now_ms >= v->retry_ms) {
        v->lanes[REVIEW_RETRY].end = v->lanes[REVIEW_RETRY].n;
        v->retry_ms = sh->now_ms + RETRY_MS;
    }
}

void reviews_tick(struct shard *sh)
{
    const struct vet_ops *ops = sh->node->conf.vet;
    if (!has_reviewer(sh))
        return;
    const struct vet_changes now = ops->changes(ops->ctx);
    review_lag_measure(sh);
    changes_take(sh, &now);
    intervals_check(sh);
    for (enum review_lane_id id = 0; id < REVIEW_LANES; id++)
        sh->reviews.lanes[id].failed = 0;
    review_denials_tick(sh);
    lanes_run(sh);
}

/* Queues the reviews that are to follow this answer. */
static void queues_add_next(struct session *s, const struct review *r)
{
    const bool has_waiting_packet = r->lane != REVIEW_PACKETS && review_denial_waits(s);
    if (has_waiting_packet || (r->refusal && r->is_connected))
        queue_add(s, REVIEW_DUE);
    else if (r->is_incomplete)
        queue_add(s, REVIEW_RETRY);
    for (enum review_lane_id id = 0; id < REVIEW_RETRY; id++)
        if (s->ident->next_queues >> id & 1)
            queue_add(s, id);
    s->ident->next_queues = 0;
}

/* A failed question keeps its place in the window until the next tick, which paces a walk in an outage. */
void reviews_on_answer(struct shard *sh, void *review)
{
    struct review *r = review;
    struct review_lane *l = &sh->reviews.lanes[r->lane];
    struct session *s = r->session;
    l->under_way--;
    if (r->lane == REVIEW_PACKETS)
        --*tenant_packets(&sh->reviews, review_tenant_key(r));
    l->failed += r->is_incomplete;
    if (s) {
        queues_add_next(s, r);
        if (r->lane == REVIEW_PACKETS)
            review_denial_end(s, &r->rights);
    }
    review_end(r);
    lanes_run(sh);
}

void reviews_on_open(const struct conn *c)
{
    if (unlikely(c->review_round != c->shard->reviews.round) && is_reviewed_here(c->session))
        queue_add(c->session, REVIEW_DUE);
    if (conn_attrs_are_outdated(c) || conn_id_reservation(c))
        walk_start(c->shard, REVIEW_ATTRS);
}

/* A review may have ended the connection, and only a review of the session finds out whether its user is
 * deleted. Or a walk has left the session to its edge, whose own walk has come too late. Or an edge of an
 * earlier release has sent no verifier. */
void reviews_on_detach(struct session *s, const struct conn *c)
{
    const struct shard *sh = s->shard;
    if (!s->expiry_s || !is_reviewed_here(s))
        return;
    if (c->end == CONN_END_EXPIRED || c->end == CONN_END_KICKED ||
        (c->is_tunnel && !gate_ident_verifier(s->ident).n &&
         (c->credential.password || review_password_methods(s))) ||
        (sh->now_ms < sh->reviews.users_settled_ms && credential_is_local(c->credential)) ||
        (sh->now_ms < sh->reviews.sources_settled_ms && review_needs_sources(s)))
        queue_add(s, REVIEW_DUE);
}

void reviews_on_edge_lost(struct session *s)
{
    if (s->expiry_s && is_reviewed_here(s))
        queue_add(s, REVIEW_DUE);
}

void reviews_on_load(struct shard *sh)
{
    walk_start(sh, REVIEW_LOCAL);
    if (sh->reviews.had_sources)
        walk_start(sh, REVIEW_STORED);
}

void reviews_on_ban(struct shard *sh)
{
    walk_start(sh, REVIEW_BANNED);
    lane_run(sh, REVIEW_BANNED);
}

void reviews_on_attrs(struct shard *sh)
{
    walk_start(sh, REVIEW_ATTRS);
    lane_run(sh, REVIEW_ATTRS);
}

bool review_hurry(struct session *s)
{
    struct reviews *v = &s->shard->reviews;
    const bool has_room = v->lanes[REVIEW_PACKETS].under_way < PACKETS_MAX ||
                          *tenant_packets(v, fair_key(attrs_tenant(session_attrs(s)))) < TENANT_PACKETS_MIN;
    if (has_room)
        sources_ask(s, REVIEW_PACKETS);
    else
        queue_add(s, REVIEW_DENIED);
    return has_room;
}

static bool is_of_user(const struct session *s, struct bytes username)
{
    const struct bytes login_name =
        s->conn ? bytes_str(conn_extra(s->conn)->login_name) : gate_ident_record(s->ident).login_name;
    return client_has_username(session_identity(s), username) ||
           (login_name.n && client_name_matches(client_name_parse(username), session_tenant(s), login_name));
}

void reviews_refresh(struct shard *sh, void *refresh)
{
    struct refresh *x = refresh;
    if (!x->place)
        change_note(sh, &sh->reviews.sources_settled_ms);
    if (!x->place && !x->username.p)
        sources_walk(sh);
    for (uint32_t steps = 0; steps < 8 * SLICE && x->place < places_end(sh); steps++) {
        struct session *s = session_at(sh, x->place++);
        if (!s || !is_reviewed_here(s) || (x->username.p && !is_of_user(s, x->username)) ||
            !review_needs_sources(s))
            continue;
        x->clients += s->conn != NULL;
        if (x->username.p)
            queue_add(s, REVIEW_REQUESTED);
    }
    x->is_done = x->place >= places_end(sh);
    lanes_run(sh);
}

void reviews_init(struct reviews *v)
{
    list_init(&v->denials);
    v->finds_user_again = review_finds_user_again;
}

void reviews_fini(struct reviews *v)
{
    for (enum review_lane_id id = 0; id < REVIEW_LANES; id++)
        free(v->lanes[id].places);
}
