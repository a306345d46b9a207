/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_NOTED_LEADS_H
#define COVEY_CORE_PARTITION_NOTED_LEADS_H

/* A walk over a shard's sessions takes many turns. It has seen all sessions of a partition only if the shard
 * has kept one leadership throughout. So the walk notes the leaderships first, and checks them at its end. */

#include "node/core/partition/state.h"

struct noted_leads {
    uint64_t partitions; /* a bit for each partition of the cluster */
    struct noted_lead {
        struct leadership lead; /* epoch 0: no noted shard has led the partition */
        uint32_t shard;
    } of[PARTITIONS_MAX];
};

/* Adds the shard's leaderships to those of other shards. *leads begins with zeros. */
void noted_leads_add(struct noted_leads *leads, const struct shard *sh);
/* Returns NULL unless the shard has led the partition since it was noted. */
struct partition *noted_leads_kept(const struct noted_leads *leads, const struct shard *sh, uint32_t number);
/* Returns true if the shard has lost or gained the partition's leadership since it was noted. */
bool noted_leads_have_moved(const struct noted_leads *leads, const struct shard *sh, uint32_t number);

#endif
