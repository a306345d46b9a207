/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_BRIDGE_QUEUE_H
#define COVEY_CORE_SESSION_BRIDGE_QUEUE_H

/* The sessions of bridges (node/bridge), which are their queues of outgoing messages.
 *
 * A bridge that is removed or disabled connects once more, with an expiry below BRIDGE_SESSION_EXPIRY_S. Its
 * session is then orphaned: it collects no more messages, and keeps those that it has until it expires or the
 * bridge is back (decision 105). */

#include "proto/base/bytes.h"
#include "proto/base/mem.h"

struct node;
struct session;
struct shard;

/* Of a configured bridge, which renews its session every BRIDGE_SESSION_RENEW_MS even if it cannot connect.
 */
enum { BRIDGE_SESSION_EXPIRY_S = 7 * 24 * 3600, BRIDGE_SESSION_RENEW_MS = 3600 * 1000 };

/* The sessions of bridges on one shard. */
struct bridge_queues {
    struct session **v;
    uint32_t n; /* atomic for other threads */
    uint32_t cap;
};

static inline void bridge_queues_add(struct bridge_queues *all, struct session *s)
{
    all->v = mem_room(all->v, all->n, &all->cap, sizeof(struct session *));
    all->v[all->n] = s;
    __atomic_store_n(&all->n, all->n + 1, __ATOMIC_RELAXED);
}

static inline void bridge_queues_del(struct bridge_queues *all, const struct session *s)
{
    uint32_t at = 0;
    while (all->v[at] != s)
        at++;
    all->v[at] = all->v[all->n - 1];
    __atomic_store_n(&all->n, all->n - 1, __ATOMIC_RELAXED);
}

/* The connection of a bridge has ended. Returns true if its session is to end, being orphaned and empty. */
bool bridge_queue_on_offline(struct session *s);
/* The session of a bridge ends. Logs and returns how many messages are lost. */
uint32_t bridge_queue_on_end(const struct session *s);

struct bridge_queue_info {
    struct bytes name; /* of the bridge */
    uint64_t messages;
    uint64_t offline_ms, left_ms; /* since its last connection, and until it expires; 0 while connected */
    bool is_connected, is_orphaned;
};

/* Whether bridge_queues_each() would find one. Any thread. */
bool bridge_queues_exist(const struct node *n, uint32_t shard);
void bridge_queues_each(struct shard *sh, void (*fn)(void *ctx, const struct bridge_queue_info *info),
                        void *ctx);

#endif
