/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/conn.h"
#include "node/core/deliver.h"
#include "node/core/publication.h"
#include "node/core/publish_out.h"
#include "node/core/retain/replay_i.h"
#include "node/core/session/pending.h"
#include "node/core/session/session.h"

#include "proto/base/mem.h"

#include <stdlib.h>

/* Live messages for a client that is still to get retained ones. */

enum { ASIDE_BYTES_MAX = 4 << 20 };

static uint64_t hash_of(const struct shard *sh, struct bytes topic)
{
    return routes_hash(sh->node->routes, topic) | 1; /* 0 is nobody's */
}

static bool is_done(const struct replay *r, const struct replay_item *it, struct bytes topic, uint64_t hash)
{
    uint8_t buf[RETAINED_KEY_MAX];
    bool is_begun = r->place.n && r->items.list.next == &it->link;
    return (is_begun && bytes_cmp(retained_key(buf, topic), bytes_of(r->place.key, r->place.n)) <= 0) ||
           uidset_has(&it->early, hash);
}

struct first {
    struct shard *sh;
    struct subscription *sub;
};

static void send_one(void *ctx, struct bytes key, struct bytes record)
{
    const struct first *f = ctx;
    (void)key;
    replay_send(f->sh, f->sub, record);
}

bool replay_is_early(const struct shard *sh, const struct replay_item *it, struct bytes topic)
{
    return uidset_has(&it->early, hash_of(sh, topic));
}

/* The retained message of the topic leaves before anything else of it, and is not sent again. True: there was
 * one.
 */
static bool retained_first(struct shard *sh, struct replay *r, struct bytes topic)
{
    uint64_t hash = hash_of(sh, topic);
    uint32_t n = replay_items_find(&r->items, topic);
    bool is_sent = false;
    for (uint32_t i = 0; i < n; i++) {
        struct replay_item *it = r->items.found[i];
        if (is_done(r, it, topic, hash))
            continue;
        uidset_add(&it->early, hash);
        is_sent |= retained_get(sh, topic, send_one, &(struct first){sh, it->sub});
    }
    return is_sent;
}

/* The client sees this one at once, so an older retained one must not follow. */
static void retained_never(const struct shard *sh, struct replay *r, struct bytes topic)
{
    uint32_t n = replay_items_find(&r->items, topic);
    for (uint32_t i = 0; i < n; i++)
        uidset_add(&r->items.found[i]->early, hash_of(sh, topic));
}

/* A message that is stored together with something else cannot wait. */
static bool can_wait(const struct publication *p, const struct session *s, const struct replay *r)
{
    return !(p->hold && session_is_persistent(s)) && r->aside_bytes < ASIDE_BYTES_MAX;
}

/* Its publisher is answered later: one whose message was refused may lose its connection. */
static void aside_deliver(struct shard *sh, struct session *s, struct replay_aside *a)
{
    struct publication p = {.m = msg_view(a->msg, sh->wall_ms),
                            .msg = a->msg,
                            .pending = a->pending,
                            .origin = a->msg->origin,
                            .uid = a->msg->uid,
                            .hold = a->hold};
    deliver_kept(sh, &p, s,
                 &(struct publish_how){.ids = a->ids, .ids_n = a->ids_n, .qos = a->qos, .retain = a->retain});
    a->failed = p.refused ? RC_QUOTA_EXCEEDED : RC_SUCCESS;
}

static void aside_forget(struct replay_aside *a)
{
    msg_unref(a->msg);
    free(a->ids);
    a->msg = NULL;
    a->ids = NULL;
}

static void aside_bytes_set(struct replay *r, size_t bytes)
{
    r->conn->shard->replays_holding -= r->aside_bytes > 0;
    r->conn->shard->replays_holding += bytes > 0;
    r->aside_bytes = bytes;
}

/* One that cannot wait does not pass those that do: they leave before it. What is left of them is what their
 * publishers wait for. False: there were none. */
static bool aside_hurry(struct shard *sh, struct replay *r)
{
    uint32_t n = r->aside_n, left = 0;
    bool is_any = r->aside_bytes > 0;
    for (uint32_t i = 0; i < n; i++) {
        struct replay_aside *a = &r->aside[i];
        if (a->msg) {
            if (a->msg->retain)
                retained_never(sh, r, msg_topic(a->msg));
            aside_deliver(sh, r->conn->session, a);
            aside_forget(a);
        }
        if (a->pending)
            r->aside[left++] = *a;
    }
    r->aside_n = left;
    r->fenced_n = 0;
    aside_bytes_set(r, 0);
    return is_any;
}

/* Whether the retained message of the topic is still to be sent. */
static bool is_awaited(const struct shard *sh, struct replay *r, struct bytes topic)
{
    uint64_t hash = hash_of(sh, topic);
    uint32_t n = replay_items_find(&r->items, topic);
    while (n && is_done(r, r->items.found[n - 1], topic, hash))
        n--;
    return n > 0;
}

bool replay_on_live(struct shard *sh, struct publication *p, struct session *s, const struct publish_how *how)
{
    struct replay *r = s->conn ? s->conn->replay : NULL;
    if (!r)
        return false;
    if (r->is_started) {
        if (retained_first(sh, r, p->m.topic))
            publication_encode_anew(p);
        return false;
    }
    /* No topic overtakes a message that waits. Shared subscriptions have an order of their own. */
    const bool is_behind = r->aside_bytes && !p->alone;
    if (!is_behind && !is_awaited(sh, r, p->m.topic))
        return false;
    struct msg *m = can_wait(p, s, r) ? publication_msg(sh, p) : NULL;
    if (!m) {
        if (aside_hurry(sh, r))
            publication_encode_anew(p);
        if (p->m.retain)
            retained_never(sh, r, p->m.topic);
        return false;
    }
    r->aside = mem_room(r->aside, r->aside_n, &r->aside_cap, sizeof *r->aside);
    r->aside[r->aside_n++] = (struct replay_aside){
        .msg = msg_ref(m),
        .pending = how->qos && session_is_persistent(s) ? publication_wait(p) : NULL,
        .ids = how->ids_n ? mem_dup(how->ids, how->ids_n * sizeof *how->ids) : NULL,
        .ids_n = how->ids_n,
        .qos = how->qos,
        .hold = p->hold,
        .retain = how->retain,
    };
    aside_bytes_set(r, r->aside_bytes + msg_size(m));
    p->receivers++;
    return true;
}

static void aside_answer(struct shard *sh, struct replay_aside *all, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        pending_release(sh, all[i].pending, (enum reason)all[i].failed);
        aside_forget(&all[i]);
    }
    free(all);
}

static struct replay_aside *aside_take(struct replay *r, uint32_t *n)
{
    struct replay_aside *all = r->aside;
    *n = r->aside_n;
    r->aside = NULL;
    r->aside_n = r->aside_cap = r->fenced_n = 0;
    aside_bytes_set(r, 0);
    return all;
}

struct same {
    const struct msg *msg;
    bool is_so;
};

static void same_look(void *ctx, struct bytes key, struct bytes record)
{
    struct same *s = ctx;
    struct message_in m;
    uint64_t origin;
    (void)key;
    s->is_so = msg_record_view(record, 0, &m, &origin) && bytes_eq(msg_payload(s->msg), m.payload);
}

/* Each retained message is to be sent so that none is older than the one before it. The store has what the
 * last of its topic has made of it, or at least what the last behind the fence has; else it is older than
 * all. Answers the topics for which a place is found. */
static struct uidset places_find(struct shard *sh, struct replay_aside *all, uint32_t n, uint32_t fenced_n)
{
    struct uidset looked = {0}, placed = {0};
    for (uint32_t i = n; i-- > 0 && all[i].msg;) {
        struct bytes topic = msg_topic(all[i].msg);
        uint64_t hash = hash_of(sh, topic);
        struct same same = {all[i].msg, false};
        if (!all[i].msg->retain || uidset_has(&placed, hash))
            continue;
        if (!uidset_has(&looked, hash))
            retained_get(sh, topic, same_look, &same);
        uidset_add(&looked, hash);
        if (same.is_so)
            all[i].where = REPLAY_BEFORE;
        else if (i < fenced_n)
            all[i].where = REPLAY_BEHIND;
        if (all[i].where != REPLAY_ELSEWHERE)
            uidset_add(&placed, hash);
    }
    uidset_fini(&looked);
    return placed;
}

void replay_aside_release(struct replay *r)
{
    struct conn *c = r->conn;
    struct shard *sh = c->shard;
    uint32_t n, fenced_n = r->fenced_n;
    struct replay_aside *all = aside_take(r, &n);
    struct uidset placed = places_find(sh, all, n, fenced_n);
    for (uint32_t i = 0; i < n; i++) {
        if (!all[i].msg)
            continue;
        struct bytes topic = msg_topic(all[i].msg);
        if (all[i].where == REPLAY_BEFORE || !uidset_has(&placed, hash_of(sh, topic)))
            retained_first(sh, r, topic);
        aside_deliver(sh, c->session, &all[i]);
        if (all[i].where == REPLAY_BEHIND)
            retained_first(sh, r, topic);
    }
    uidset_fini(&placed);
    aside_answer(sh, all, n);
}

void replay_aside_end(struct replay *r)
{
    struct conn *c = r->conn;
    struct session *s = c->session;
    uint32_t n;
    struct replay_aside *all = aside_take(r, &n);
    for (uint32_t i = 0; s && session_is_persistent(s) && i < n; i++) {
        if (!all[i].msg)
            continue;
        s->conn = NULL; /* which takes nothing more */
        aside_deliver(c->shard, s, &all[i]);
        s->conn = c;
    }
    aside_answer(c->shard, all, n);
}
