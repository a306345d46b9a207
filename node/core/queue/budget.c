/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/queue/budget.h"

#include "node/core/history/definition.h"
#include "node/core/partition/state.h"
#include "node/core/shard_i.h"

enum {
    BUDGET_RENEW_MS = 1000,
    BUDGET_MEMORY_PARTS = 8,       /* the budget is one of so many parts of overload_protection.max_memory */
    BUDGET_MEMORY_BYTES = 1 << 27, /* where the size of the memory is not known */
    BUDGET_STORE_PARTS = 4,        /* of the free space; a store also has the queues that other nodes lead */
    BUDGET_FLOOR_PARTS = 8,        /* of the store's size: idle sessions have that, whatever is free */
    BUDGET_FLOOR_BYTES_MAX = 1 << 27,
    BUDGET_SHRINK_MS = 15 * 60 * 1000, /* the time constant with which lost disk space counts */
    BUDGET_SHARE_PARTS = 8,            /* a queue leaves one of so many parts of what the others leave */
};

uint64_t queue_budget_used(const struct shard *sh, enum queue_pool pool)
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

static uint64_t bytes_at_least(uint64_t bytes, uint64_t least)
{
    return bytes > least ? bytes : least;
}

/* Space that other files take from the store counts only gradually. So if another program fills the disk, the
 * store gets full before a queue does: its leaders fail over, or it refuses publishers, and nothing is
 * dropped. */
static uint64_t usable_bytes_smoothed(const struct queue_budget *last, uint64_t usable_bytes, uint64_t now_ms)
{
    const uint64_t passed_ms = now_ms + BUDGET_RENEW_MS - last->renew_ms;
    if (passed_ms >= BUDGET_SHRINK_MS)
        return usable_bytes;
    const uint64_t lost_bytes = bytes_left(last->usable_bytes, usable_bytes);
    return usable_bytes + lost_bytes - lost_bytes / BUDGET_SHRINK_MS * passed_ms;
}

/* A replicated store holds the floors of three leaders. A node that takes over the partitions of another one
 * gets that part of its floor with them. */
static uint64_t budget_floor(const struct shard *sh, enum queue_pool pool, uint64_t store_bytes)
{
    const uint64_t part = store_bytes / BUDGET_FLOOR_PARTS;
    const uint64_t bytes = part < BUDGET_FLOOR_BYTES_MAX ? part : BUDGET_FLOOR_BYTES_MAX;
    if (pool != QUEUE_POOL_REPLICATED_STORE)
        return bytes;
    const uint64_t third = (sh->node->conf.partitions.count + 2) / 3;
    const uint64_t led = (uint64_t)__builtin_popcountll(partitions_led_here(sh->partitions));
    return bytes_at_least(bytes * led / third, bytes);
}

static struct queue_budget budget_of_store(const struct shard *sh, enum queue_pool pool,
                                           const struct queue_budget *last)
{
    const struct store_space space = store_space_get(&sh->node->conf.space, pool == QUEUE_POOL_LOCAL_STORE);
    if (!space.usable_bytes)
        return (struct queue_budget){.bytes = UINT64_MAX, .idle_bytes = UINT64_MAX};
    const uint64_t max = usable_bytes_smoothed(last, space.usable_bytes, sh->now_ms);
    const uint64_t others = bytes_left(space.used_bytes, queue_budget_used(sh, pool));
    const uint64_t idle_max = usage_beside_histories(sh->settings, pool, max, others);
    const uint64_t least = budget_floor(sh, pool, space.size_bytes);
    return (struct queue_budget){
        .bytes = bytes_at_least(bytes_left(max, others) / BUDGET_STORE_PARTS, least + least / 2),
        .idle_bytes = bytes_at_least(bytes_left(idle_max, others) / BUDGET_STORE_PARTS / 2, least),
        .usable_bytes = max};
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
        *b = pool == QUEUE_POOL_MEMORY ? budget_of_memory(sh) : budget_of_store(sh, pool, b);
        b->renew_ms = sh->now_ms + BUDGET_RENEW_MS;
    }
    return claim == QUEUE_CLAIM_TAKING ? b->bytes : b->idle_bytes;
}

void queue_budgets_tick(struct shard *sh)
{
    for (enum queue_pool pool = 0; pool < QUEUE_POOLS; pool++)
        if (queue_budget_used(sh, pool))
            budget_get(sh, pool, QUEUE_CLAIM_IDLE);
}

bool queue_budget_is_half_used(struct shard *sh, enum queue_pool pool, enum queue_claim claim)
{
    return queue_budget_used(sh, pool) > budget_get(sh, pool, claim) / 2;
}

uint64_t queue_budget_share(struct shard *sh, enum queue_pool pool, enum queue_claim claim,
                            uint64_t own_bytes)
{
    const uint64_t left = bytes_left(budget_get(sh, pool, claim), queue_budget_used(sh, pool) - own_bytes);
    return left - left / BUDGET_SHARE_PARTS;
}
