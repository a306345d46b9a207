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

/* A live message that its session has no room for must not take the retained one with it. */
static void retained_first(struct replay *r, const struct publication *p, unsigned qos)
{
    const bool replaces = p->m.retain && replay_session_takes(r->items.session, p, qos);
    replay_send_topic(r, p->m.topic, p, replaces ? LIVE_REPLACES : LIVE_LEAVES);
}

/* A message that is stored together with something else cannot wait. */
static bool can_wait(const struct publication *p, const struct session *s, const struct replay *r)
{
    return !(p->hold && session_is_persistent(s)) && r->aside_bytes < ASIDE_BYTES_MAX;
}

/* Its publisher is answered later: one whose message was refused may lose its connection. */
static void aside_deliver(struct replay *r, struct replay_aside *a)
{
    struct session *s = r->items.session;
    struct shard *sh = s->shard;
    struct publication p = {.m = msg_view(a->msg, sh->wall_ms),
                            .msg = a->msg,
                            .pending = a->pending,
                            .origin = a->msg->origin,
                            .uid = a->msg->uid,
                            .hold = a->hold};
    const struct publish_how how = {.ids = a->ids, .ids_n = a->ids_n, .qos = a->qos, .retain = a->retain};
    if (s->conn || a->qos)
        retained_first(r, &p, a->qos);
    if (!s->conn || !replay_behind_add(r, &p, &how))
        deliver_kept(sh, &p, s, &how);
    a->failed = p.refused ? RC_QUOTA_EXCEEDED : RC_SUCCESS;
}

static void aside_forget(struct replay_aside *a)
{
    msg_unref(a->msg);
    free(a->ids);
    a->msg = NULL;
    a->ids = NULL;
}

static void aside_push(struct replay *r, struct replay_aside a)
{
    r->aside = mem_room(r->aside, r->aside_n, &r->aside_cap, sizeof *r->aside);
    r->aside[r->aside_n++] = a;
    r->aside_bytes += a.msg ? msg_size(a.msg) : 0;
}

bool replay_aside_is_awaited(const struct replay *r)
{
    for (uint32_t i = 0; i < r->aside_n; i++)
        if (r->aside[i].pending)
            return true;
    return false;
}

/* One that cannot wait does not pass those that do: they leave before it. What is left of them is what their
 * publishers wait for. */
static void aside_hurry(struct replay *r)
{
    uint32_t n = r->aside_n, left = 0;
    for (uint32_t i = 0; i < n; i++) {
        struct replay_aside *a = &r->aside[i];
        if (a->msg) {
            aside_deliver(r, a);
            aside_forget(a);
        }
        if (a->pending)
            r->aside[left++] = *a;
    }
    r->aside_n = left;
    r->fenced_n = 0;
    r->aside_bytes = 0;
}

/* Whether the retained message of the topic is still to be sent. */
static bool is_awaited(struct replay *r, struct bytes topic)
{
    uint32_t n = replay_items_find(&r->items, topic);
    while (n && !replay_item_awaits(r->items.found[n - 1], topic))
        n--;
    return n > 0;
}

/* False: there is no memory for it. */
static bool aside_add(struct replay *r, struct publication *p, const struct publish_how *how)
{
    const struct session *s = r->items.session;
    struct msg *m = publication_msg(s->shard, p);
    if (!m)
        return false;
    aside_push(r, (struct replay_aside){
                      .msg = msg_ref(m),
                      .pending = how->qos && session_is_persistent(s) ? publication_wait(p) : NULL,
                      .ids = how->ids_n ? mem_dup(how->ids, how->ids_n * sizeof *how->ids) : NULL,
                      .ids_n = how->ids_n,
                      .qos = how->qos,
                      .hold = p->hold,
                      .retain = how->retain,
                  });
    p->receivers++;
    return true;
}

bool replay_on_live(struct shard *sh, struct publication *p, struct session *s, const struct publish_how *how)
{
    struct replay *r = s->conn ? s->conn->replay : replay_of(s);
    if (!r || (!s->conn && !how->qos && !sh->settings->queue_qos0))
        return false;
    if (r->is_inserting)
        return aside_add(r, p, how);
    if (s->conn && !r->is_started) {
        /* No topic overtakes a message that waits. Shared subscriptions have an order of their own. */
        const bool is_behind = (r->aside_bytes || r->holds_all_topics) && !p->alone;
        if (!is_behind && !is_awaited(r, p->m.topic))
            return false;
        if (can_wait(p, s, r) && aside_add(r, p, how))
            return true;
        aside_hurry(r);
    }
    retained_first(r, p, how->qos);
    const bool waits = s->conn && !p->alone && replay_behind_add(r, p, how);
    publication_encode_anew(p);
    return waits;
}

/* aside_hurry() must have delivered the messages. */
static void aside_answer(struct shard *sh, struct replay_aside *all, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        pending_release(sh, all[i].pending, (enum reason)all[i].failed);
    free(all);
}

static struct replay_aside *aside_take(struct replay *r, uint32_t *n)
{
    struct replay_aside *all = r->aside;
    *n = r->aside_n;
    r->aside = NULL;
    r->aside_n = r->aside_cap = r->fenced_n = 0;
    r->aside_bytes = 0;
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

/* Each retained message is to be sent so that none is older than the one before it. The store has what a
 * live one of its topic has made of it, or at least what the last behind the fence has; else it is older than
 * all. */
static void places_find(struct shard *sh, struct replay_aside *all, uint32_t n, uint32_t fenced_n)
{
    struct uidset placed = {0};
    for (uint32_t i = n; i-- > 0 && all[i].msg;) {
        struct bytes topic = msg_topic(all[i].msg);
        uint64_t hash = replay_topic_hash(sh, topic);
        struct same same = {all[i].msg, false};
        if (!all[i].msg->retain || uidset_has(&placed, hash))
            continue;
        retained_get(sh, topic, same_look, &same);
        if (same.is_so)
            all[i].where = REPLAY_BEFORE;
        else if (i < fenced_n)
            all[i].where = REPLAY_BEHIND;
        if (all[i].where != REPLAY_ELSEWHERE)
            uidset_add(&placed, hash);
    }
    uidset_fini(&placed);
}

static void retained_insert(struct replay *r, struct bytes topic)
{
    r->is_inserting = true;
    replay_send_topic(r, topic, NULL, LIVE_REPLACES);
    r->is_inserting = false;
}

/* Puts each retained message that is newer than a live one of its topic among those held aside. */
static void newer_insert(struct shard *sh, struct replay *r)
{
    uint32_t n, fenced_n = r->fenced_n;
    struct replay_aside *all = aside_take(r, &n);
    struct uidset seen = {0};
    places_find(sh, all, n, fenced_n);
    for (uint32_t i = 0; i < n; i++) {
        const struct msg *m = all[i].msg;
        const uint64_t hash = m ? replay_topic_hash(sh, msg_topic(m)) : 0;
        if (m && all[i].where == REPLAY_BEFORE && uidset_has(&seen, hash))
            retained_insert(r, msg_topic(m));
        aside_push(r, all[i]);
        uidset_add(&seen, hash);
        if (m && all[i].where == REPLAY_BEHIND)
            retained_insert(r, msg_topic(m));
    }
    uidset_fini(&seen);
    free(all);
}

void replay_aside_release(struct replay *r)
{
    struct shard *sh = r->conn->shard;
    uint32_t n;
    newer_insert(sh, r);
    aside_hurry(r);
    struct replay_aside *all = aside_take(r, &n);
    aside_answer(sh, all, n);
}

void replay_live_end(struct replay *r)
{
    struct conn *c = r->conn;
    uint32_t n;
    c->session->conn = NULL; /* which takes nothing more */
    replay_behind_end(r);
    aside_hurry(r);
    c->session->conn = c;
    struct replay_aside *all = aside_take(r, &n);
    aside_answer(c->shard, all, n);
}
