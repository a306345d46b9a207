/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/queue/budget.h"

#include "node/core/history/definition.h"
#include "node/core/history/ops.h"
#include "node/core/shard_i.h"

enum {
    BUDGET_RENEW_MS = 1000,
    BUDGET_MEMORY_PARTS = 8,       /* the budget is one of so many parts of overload_protection.max_memory */
    BUDGET_MEMORY_BYTES = 1 << 27, /* where the size of the memory is not known */
    BUDGET_STORE_PARTS = 4,        /* of the free space; a store also has the queues that other nodes lead */
    BUDGET_SHARE_PARTS = 8,        /* a queue leaves one of so many parts of what the others leave */
};

static uint64_t excess_of_node(const struct shard *sh, enum queue_pool pool)
{
    return __atomic_load_n(&sh->node->queue_excess_bytes[pool], __ATOMIC_RELAXED);
}

static uint64_t bytes_left(uint64_t bytes, uint64_t taken)
{
    return bytes > taken ? bytes - taken : 0;
}

/* The usage of a store at which its histories begin to delete messages, if they have at most `bytes_max`. */
static uint64_t usage_beside_histories(const struct settings *set, enum queue_pool pool, uint64_t store_bytes,
                                       uint64_t bytes_max)
{
    if (!set->histories_n)
        return store_bytes;
    uint64_t largest = 0;
    for (uint32_t i = 0; pool == QUEUE_POOL_REPLICATED_STORE && i < set->histories_n; i++)
        largest = set->histories[i].bytes_max > largest ? set->histories[i].bytes_max : largest;
    return bytes_left(history_store_limit(store_bytes),
                      history_second_copy_bytes(largest < bytes_max ? largest : bytes_max));
}

static struct queue_budget budget_of_store(const struct shard *sh, enum queue_pool pool)
{
    const struct history_ops *ops = sh->node->conf.histories;
    uint64_t used = 0, max = 0;
    if (ops)
        ops->usage(ops->ctx, pool == QUEUE_POOL_LOCAL_STORE, &used, &max);
    max = max ? max : UINT64_MAX;
    const uint64_t others = bytes_left(used, excess_of_node(sh, pool));
    const uint64_t idle_max = usage_beside_histories(sh->settings, pool, max, others);
    return (struct queue_budget){.bytes = bytes_left(max, others) / BUDGET_STORE_PARTS,
                                 .idle_bytes = bytes_left(idle_max, others) / BUDGET_STORE_PARTS / 2};
}

static struct queue_budget budget_of_memory(const struct shard *sh)
{
    const uint64_t memory_bytes = sh->settings->overload.memory_bytes[0];
    const uint64_t bytes = memory_bytes ? memory_bytes / BUDGET_MEMORY_PARTS : BUDGET_MEMORY_BYTES;
    return (struct queue_budget){.bytes = bytes, .idle_bytes = bytes / 2};
}

void queue_budget_count(struct shard *sh, enum queue_pool pool, uint64_t bytes_before, uint64_t bytes)
{
    if (bytes != bytes_before)
        __atomic_add_fetch(&sh->node->queue_excess_bytes[pool], bytes - bytes_before, __ATOMIC_RELAXED);
}

static uint64_t budget_get(struct shard *sh, enum queue_pool pool, enum queue_claim claim)
{
    struct queue_budget *b = &sh->long_queues.budgets[pool];
    if (sh->now_ms >= b->renew_ms) {
        *b = pool == QUEUE_POOL_MEMORY ? budget_of_memory(sh) : budget_of_store(sh, pool);
        b->renew_ms = sh->now_ms + BUDGET_RENEW_MS;
    }
    return claim == QUEUE_CLAIM_TAKING ? b->bytes : b->idle_bytes;
}

bool queue_budget_is_half_used(struct shard *sh, enum queue_pool pool, enum queue_claim claim)
{
    return excess_of_node(sh, pool) > budget_get(sh, pool, claim) / 2;
}

uint64_t queue_budget_share(struct shard *sh, enum queue_pool pool, enum queue_claim claim,
                            uint64_t own_bytes)
{
    const uint64_t left = bytes_left(budget_get(sh, pool, claim), excess_of_node(sh, pool) - own_bytes);
    return left - left / BUDGET_SHARE_PARTS;
}
