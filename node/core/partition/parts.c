/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/parts.h"

#include "node/core/partition/state.h"
#include "node/core/shard_i.h"

struct partition *partition_get(const struct shard *sh, uint32_t number)
{
    const struct partitions *all = sh->partitions;
    if (likely(all->led[number] != NULL))
        return all->led[number];
    return all->closing[number] ? all->closing[number] : all->loading[number];
}

bool partition_is_serving(const struct partition *p)
{
    return p->shard->partitions->led[p->lead.partition] == p;
}

struct persist *partition_persist(struct partition *p)
{
    return &p->persist;
}

struct subs *partition_subs(struct partition *p)
{
    return &p->subs;
}

uint64_t partition_time_offset(const struct partition *p)
{
    return p->time_offset;
}
