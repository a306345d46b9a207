/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_TRAFFIC_H
#define COVEY_CORE_PARTITION_TRAFFIC_H

/* Counts the messages of streams and tunnels on each link. Each shard has counters of its own, and any thread
 * may add them up. */

#include "proto/base/counter.h"

#include <stdint.h>

struct node;

struct link_traffic {
    uint64_t sent, received;
};

/* The sums of all shards since the node's start, also of earlier peers that had this number. */
struct link_traffic link_traffic_of(const struct node *n, uint32_t peer);

#endif
