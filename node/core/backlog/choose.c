/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/choose.h"

#include "node/core/backlog/job_end.h"
#include "node/core/session/session.h"
#include "node/kit/memory_budget.h"
#include "proto/base/hash.h"

bool consumer_is_linked(const struct consumer *c)
{
    const struct partitions *all = c->backlog->shard->partitions;
    return !all || all->links[c->end.peer].state == PEER_LINK_UP;
}

bool consumer_gets_tickets(const struct consumer *c)
{
    return c->reports_finished && strategy_has_affinity(c->backlog->shard->settings->share_strategy);
}

/* A leased job stays in its backlog's memory. Beyond the node's budget for those, a worker that holds much
 * has to finish a job before it gets the next. */
static bool consumer_has_budget(const struct consumer *c)
{
    enum { NODE_HELD_BYTES = 64 << 20, CONSUMER_HELD_BYTES = 64 << 10 };
    const struct shard *sh = c->backlog->shard;
    return c->held_bytes < CONSUMER_HELD_BYTES ||
           sh->groups->held_bytes * sh->node->conf.shards < memory_budget(NODE_HELD_BYTES);
}

bool consumer_has_room(const struct consumer *c)
{
    const struct group_backlog *b = c->backlog;
    return c->sent < c->allowed && !c->is_retired && (!b->prefetch || c->held < b->prefetch) &&
           !(c->held && lease_first(&c->leases)->is_suspect) && b->shard->now_ms >= c->paused_until_ms &&
           consumer_is_linked(c) && consumer_has_budget(c);
}

bool consumer_takes(const struct consumer *c, const struct lease *l)
{
    return consumer_has_room(c) && !(l->is_suspect && c->held);
}

/* When a consumer that has hung counts as working again. */
enum recovery { AT_ONCE, AFTER_ITS_PAUSE, AFTER_AN_ANSWER };

static bool is_working(const struct consumer *c, const struct lease *l, enum recovery recovery)
{
    const uint64_t now_ms = c->backlog->shard->now_ms;
    if (c->is_retired || now_ms < c->paused_until_ms || (l->declined_n && lease_is_declined_by(l, c)))
        return false;
    return recovery == AT_ONCE ||
           (recovery == AFTER_AN_ANSWER ? !c->hung_until_ms : now_ms >= c->hung_until_ms);
}

/* The strictest recovery that leaves a consumer for the job. */
static enum recovery recovery_for(const struct group_backlog *b, const struct lease *l)
{
    for (uint32_t i = 0; l->was_sent && i < b->consumers_n; i++)
        if (is_working(b->consumers[i], l, AFTER_AN_ANSWER) && consumer_has_room(b->consumers[i]))
            return AFTER_AN_ANSWER;
    for (uint32_t i = 0; i < b->consumers_n; i++)
        if (is_working(b->consumers[i], l, AFTER_ITS_PAUSE))
            return AFTER_ITS_PAUSE;
    return AT_ONCE;
}

/* The first consumer from this place on that takes the job now. node 0: on any node. */
static struct consumer *next_with_room(struct group_backlog *b, const struct lease *l, uint64_t from,
                                       uint32_t node, enum recovery recovery)
{
    for (uint32_t i = 0; i < b->consumers_n; i++) {
        const uint32_t at = (uint32_t)((from + i) % b->consumers_n);
        struct consumer *c = b->consumers[at];
        if (consumer_takes(c, l) && list_is_empty(&c->parked) && (!node || c->node == node) &&
            is_working(c, l, recovery)) {
            b->turn = at + 1;
            return c;
        }
    }
    return NULL;
}

/* A suspect job waits for the consumer that holds the fewest, and that gets no other meanwhile. */
static struct consumer *soonest_idle(const struct group_backlog *b, const struct lease *l,
                                     enum recovery recovery)
{
    struct consumer *best = NULL;
    for (uint32_t i = 0; i < b->consumers_n; i++) {
        struct consumer *c = b->consumers[i];
        if (is_working(c, l, recovery) && list_is_empty(&c->parked) && (!best || c->held < best->held))
            best = c;
    }
    return best;
}

/* A declined job waits for one of the others, so that those who have declined it can go on. */
static struct consumer *next_working(struct group_backlog *b, const struct lease *l, enum recovery recovery)
{
    for (uint32_t i = 0; i < b->consumers_n; i++) {
        struct consumer *c = b->consumers[b->turn++ % b->consumers_n];
        if (is_working(c, l, recovery))
            return c;
    }
    return NULL;
}

uint64_t key_id(enum share_strategy strategy, struct bytes topic, uint32_t key)
{
    return strategy == SHARE_STICKY          ? 0
           : strategy == SHARE_HASH_CLIENTID ? hash_u64(key, 0)
                                             : hash_bytes(topic.p, topic.n, 0);
}

uint64_t consumers_digest(const struct group_backlog *b)
{
    const enum share_strategy strategy = b->shard->settings->share_strategy;
    const struct lease fresh = {0};
    uint64_t digest = 0;
    for (uint32_t i = 0; strategy_has_affinity(strategy) && i < b->consumers_n; i++) {
        const struct consumer *c = b->consumers[i];
        if (is_working(c, &fresh, AT_ONCE))
            digest += hash_u64(2ull * c->number + is_working(c, &fresh, AFTER_ITS_PAUSE), strategy);
    }
    return digest;
}

/* Rendezvous hashing: a key's consumer depends on client ids alone, so it is the same under every leader. A
 * consumer that comes or goes moves only its own keys. */
static struct consumer *by_key(const struct group_backlog *b, const struct lease *l, struct bytes topic,
                               uint32_t key, enum recovery recovery)
{
    const uint64_t hash = key_id(b->shard->settings->share_strategy, topic, key);
    struct consumer *best = NULL;
    uint64_t best_score = 0;
    for (uint32_t i = 0; i < b->consumers_n; i++) {
        struct consumer *c = b->consumers[i];
        const uint64_t score = hash_u64(hash_u64(hash, hash_u64(c->rank, 0)), 0);
        if (score >= best_score && is_working(c, l, recovery)) {
            best = c;
            best_score = score;
        }
    }
    return best;
}

struct consumer *consumer_choose(struct group_backlog *b, const struct slot *job, const struct lease *l)
{
    const enum share_strategy strategy = b->shard->settings->share_strategy;
    const enum recovery recovery = recovery_for(b, l);
    if (strategy_has_affinity(strategy))
        return by_key(b, l, msg_topic(job->msg), job_key(job), recovery);
    const uint64_t from = strategy == SHARE_RANDOM ? shard_random(b->shard) >> 32 : b->turn;
    struct consumer *c = strategy == SHARE_LOCAL ? next_with_room(b, l, from, job_key(job), recovery) : NULL;
    c = c ? c : next_with_room(b, l, from, 0, recovery);
    if (!c && l->declined_n)
        return next_working(b, l, recovery);
    return !c && l->is_suspect ? soonest_idle(b, l, recovery) : c;
}

struct consumer *consumer_choose_qos0(struct group_backlog *b, struct bytes topic, uint32_t key)
{
    const struct lease fresh = {0};
    return by_key(b, &fresh, topic, key, recovery_for(b, &fresh));
}
