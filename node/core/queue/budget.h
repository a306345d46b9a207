/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_QUEUE_BUDGET_H
#define COVEY_CORE_QUEUE_BUDGET_H

/* The bound on the sum of long queues. What a queue has beyond the default length is its excess. All shards
 * of a node share one budget of excess for each pool.
 *
 * A queue may have most of what the others leave of the budget. So the longest queues stop growing first, and
 * nobody has to sort them. Idle sessions get only a part of the budget, so they cannot take a burst away from
 * a client that takes its messages.
 *
 * The budget of a store follows its free space, down to a floor that follows its size. */

#include "node/core/queue/state.h"

struct shard;

enum queue_claim { QUEUE_CLAIM_TAKING, QUEUE_CLAIM_IDLE };

/* What a queued message takes of the pool besides its msg_size(). */
static inline uint64_t queue_pool_overhead(enum queue_pool pool)
{
    return pool == QUEUE_POOL_MEMORY ? 80 : 176;
}

/* The excess of one queue has changed. */
void queue_budget_count(struct shard *sh, enum queue_pool pool, uint64_t bytes_before, uint64_t bytes);
/* The excess of all queues of the node. */
uint64_t queue_budget_used(const struct shard *sh, enum queue_pool pool);
/* Measures the pools that have excess, so that all shards know what space they had before it shrank. */
void queue_budgets_tick(struct shard *sh);
/* The most excess that a queue may have, which is counted with `own_bytes` now. */
uint64_t queue_budget_share(struct shard *sh, enum queue_pool pool, enum queue_claim claim,
                            uint64_t own_bytes);
bool queue_budget_is_half_used(struct shard *sh, enum queue_pool pool, enum queue_claim claim);

#endif
