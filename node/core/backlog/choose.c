/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/choose.h"

#include "node/core/session/session.h"
#include "proto/base/hash.h"

bool strategy_has_affinity(enum share_strategy strategy)
{
    return strategy == SHARE_STICKY || strategy == SHARE_HASH_CLIENTID || strategy == SHARE_HASH_TOPIC;
}

bool consumer_has_room(const struct consumer *c)
{
    const struct partitions *all = c->backlog->shard->partitions;
    return c->sent < c->allowed && !c->is_retired && (!all || all->links[c->end.peer].state == PEER_LINK_UP);
}

/* When a consumer that has hung counts as working again. */
enum recovery { AFTER_ITS_PAUSE, AFTER_AN_ANSWER };

static bool is_working(const struct consumer *c, enum recovery recovery)
{
    return !c->is_retired &&
           (recovery == AFTER_AN_ANSWER ? !c->hung_until_ms : c->backlog->shard->now_ms >= c->hung_until_ms);
}

static bool answering_has_room(const struct group_backlog *b)
{
    for (uint32_t i = 0; i < b->consumers_n; i++)
        if (is_working(b->consumers[i], AFTER_AN_ANSWER) && consumer_has_room(b->consumers[i]))
            return true;
    return false;
}

/* The first consumer with room from this place on; one that hangs only if none works. node 0: on any node. */
static struct consumer *next_with_room(struct group_backlog *b, uint64_t from, uint32_t node,
                                       enum recovery recovery)
{
    struct consumer *hung = NULL;
    bool has_working = false;
    for (uint32_t i = 0; i < b->consumers_n; i++) {
        const uint32_t at = (uint32_t)((from + i) % b->consumers_n);
        struct consumer *c = b->consumers[at];
        has_working |= is_working(c, recovery);
        if (!consumer_has_room(c) || (node && c->node != node))
            continue;
        if (is_working(c, recovery)) {
            b->turn = at + 1;
            return c;
        }
        hung = c;
    }
    return has_working ? NULL : hung;
}

/* The consumer that the hash names, or the next one that works. */
static struct consumer *by_hash(struct group_backlog *b, uint64_t hash, enum recovery recovery)
{
    for (uint32_t i = 0; i < b->consumers_n; i++) {
        struct consumer *c = b->consumers[(hash + i) % b->consumers_n];
        if (is_working(c, recovery))
            return c;
    }
    return next_with_room(b, hash, 0, recovery);
}

struct consumer *consumer_choose(struct group_backlog *b, const struct slot *job, uint32_t attempts)
{
    const enum recovery recovery = attempts && answering_has_room(b) ? AFTER_AN_ANSWER : AFTER_ITS_PAUSE;
    const uint32_t number = job->ids_n ? slot_ids(job)[0] : 0;
    const struct bytes topic = msg_topic(job->msg);
    struct consumer *near;
    switch (b->shard->settings->share_strategy) {
    case SHARE_STICKY:
        return by_hash(b, 0, recovery);
    case SHARE_HASH_CLIENTID:
        return by_hash(b, hash_u64(number, 0) >> 32, recovery);
    case SHARE_HASH_TOPIC:
        return by_hash(b, hash_bytes(topic.p, topic.n, 0) >> 32, recovery);
    case SHARE_RANDOM:
        return next_with_room(b, shard_random(b->shard) >> 32, 0, recovery);
    case SHARE_LOCAL:
        near = next_with_room(b, b->turn, number, recovery);
        return near ? near : next_with_room(b, b->turn, 0, recovery);
    case SHARE_ROUND_ROBIN:
        break;
    }
    return next_with_room(b, b->turn, 0, recovery);
}
