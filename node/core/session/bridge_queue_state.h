/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_BRIDGE_QUEUE_STATE_H
#define COVEY_CORE_SESSION_BRIDGE_QUEUE_STATE_H

#include "proto/base/mem.h"

#include <stdint.h>

struct session;

/* The sessions of bridges on one shard, see bridge_queue.h. */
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

#endif
