/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/conn.h"
#include "node/watch/journal_i.h"
#include "node/core/clock/own_time.h"

#include "node/core/deliver.h"
#include "proto/base/mem.h"

#include <stdlib.h>

struct journal_watch {
    uint64_t since_ms; /* wall clock */
    uint64_t until_ms; /* monotonic */
    bool is_client;
    uint32_t n;
    uint8_t value[];
};

/* ---- who is watched ------------------------------------------------------------------------------- */

static void mark(struct shard *sh);

static void expire(struct shard *sh)
{
    struct journal *j = journal_of(sh);
    for (uint32_t i = 0; i < j->watches_n;) {
        if (sh->now_ms < j->watches[i]->until_ms) {
            i++;
            continue;
        }
        free(j->watches[i]);
        j->watches[i] = j->watches[--j->watches_n];
    }
    mark(sh);
}

static bool is_of(const struct journal_watch *w, bool is_client, struct bytes value)
{
    return w->is_client == is_client && bytes_eq(bytes_of(w->value, w->n), value);
}

/* A free place, or that of the one that ends first. */
static struct journal_watch **place_take(struct journal *j)
{
    uint32_t first = 0;
    if (j->watches_n < JOURNAL_WATCHES_MAX)
        return &j->watches[j->watches_n++];
    for (uint32_t i = 1; i < j->watches_n; i++)
        first = j->watches[i]->until_ms < j->watches[first]->until_ms ? i : first;
    free(j->watches[first]);
    return &j->watches[first];
}

uint64_t journal_watch(struct shard *sh, struct bytes client, struct bytes topic)
{
    struct journal *j = journal_of(sh);
    bool is_client = client.n > 0;
    struct bytes value = is_client ? client : topic;
    if (sh->settings->journal_bytes < JOURNAL_BYTES_MIN)
        return 0;
    expire(sh);
    for (uint32_t i = 0; i < j->watches_n; i++) {
        if (!is_of(j->watches[i], is_client, value))
            continue;
        j->watches[i]->until_ms = sh->now_ms + JOURNAL_WATCH_MS;
        return j->watches[i]->since_ms;
    }
    struct journal_watch *w = mem_alloc(sizeof *w + value.n);
    *w = (struct journal_watch){.since_ms = own_time_clock(sh),
                                .until_ms = sh->now_ms + JOURNAL_WATCH_MS,
                                .is_client = is_client,
                                .n = (uint32_t)value.n};
    bytes_put(w->value, value);
    *place_take(j) = w;
    mark(sh);
    return w->since_ms;
}

static bool is_watched(struct shard *sh, struct bytes client, struct bytes topic)
{
    const struct journal *j = journal_of(sh);
    for (uint32_t i = 0; i < j->watches_n; i++) {
        const struct journal_watch *w = j->watches[i];
        if (sh->now_ms >= w->until_ms) {
            expire(sh);
            return is_watched(sh, client, topic);
        }
        if (bytes_eq(bytes_of(w->value, w->n), w->is_client ? client : topic))
            return true;
    }
    return false;
}

/* ---- what they do --------------------------------------------------------------------------------- */

/* The message has gone to all whom it matches. */
static void on_routed(struct shard *sh, const struct told_routed *t)
{
    const struct publication *p = t->message;
    uint64_t shards = t->match->remote, peers = peers_of_slots(&sh->node->peers, t->match->peers);
    struct bytes client = p->conn ? session_id(p->conn->session) : bytes_of(NULL, 0);
    uint32_t others = (uint32_t)__builtin_popcountll(shards) + (uint32_t)__builtin_popcountll(peers);
    if (!p->receivers || !is_watched(sh, client, p->m.topic))
        return;
    journal_put(sh, &(struct journal_note){.what = JOURNAL_PUBLISHED,
                                           .client = client,
                                           .topic = p->m.topic,
                                           .peers = peers,
                                           .detail = p->receivers > others ? p->receivers - others : 0,
                                           .text = shards ? "And to sessions of other workers" : NULL,
                                           .qos = p->m.qos});
}

static void on_retained(struct shard *sh, const struct told_retained *t)
{
    const struct publication *p = t->message;
    struct bytes client = p->conn ? session_id(p->conn->session) : bytes_of(NULL, 0);
    const char *text = p->m.payload.n ? "It is the topic's retained message now"
                                      : "Without payload: the topic has no retained message any more";
    if (is_watched(sh, client, p->m.topic))
        journal_put(sh, &(struct journal_note){.what = JOURNAL_RETAINED,
                                               .client = client,
                                               .topic = p->m.topic,
                                               .detail = p->m.payload.n ? 1 : 0,
                                               .text = text,
                                               .qos = p->m.qos});
}

static void got(struct shard *sh, const struct session *s, enum journal_what what, struct bytes topic,
                unsigned qos)
{
    if (s && is_watched(sh, session_id(s), topic))
        journal_put(sh, &(struct journal_note){.what = what,
                                               .client = session_id(s),
                                               .topic = topic,
                                               .edge = journal_edge_of(s->conn),
                                               .qos = qos});
}

static void on_delivered(struct shard *sh, const struct told_delivered *t)
{
    got(sh, t->conn->session, JOURNAL_SENT, t->message->m.topic, t->qos);
}

static void on_queued(struct shard *sh, const struct told_queued *t)
{
    got(sh, t->session, JOURNAL_QUEUED, t->message->m.topic, t->qos);
}

/* Ordinary messages are looked at while somebody is watched. */
static void mark(struct shard *sh)
{
    bool is_on = journal_of(sh)->watches_n > 0;
    points_on_routed(sh, FEATURE_JOURNAL, is_on ? on_routed : NULL);
    points_on_retained(sh, FEATURE_JOURNAL, is_on ? on_retained : NULL);
    points_on_delivered(sh, FEATURE_JOURNAL, is_on ? on_delivered : NULL);
    points_on_queued(sh, FEATURE_JOURNAL, is_on ? on_queued : NULL);
}
