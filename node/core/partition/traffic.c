/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/traffic.h"

#include "node/core/partition/state.h"
#include "node/core/shard_i.h"

struct link_traffic link_traffic_of(const struct node *n, uint32_t peer)
{
    struct link_traffic sum = {0};
    for (uint32_t i = 0; n->conf.partitions.count && i < n->conf.shards; i++) {
        const struct link_traffic *own = &n->shards[i]->partitions->traffic[peer];
        sum.sent += __atomic_load_n(&own->sent, __ATOMIC_RELAXED);
        sum.received += __atomic_load_n(&own->received, __ATOMIC_RELAXED);
    }
    return sum;
}
