/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_ALONE_H
#define COVEY_CORE_PARTITION_ALONE_H

/* A single node runs backlogs and histories as local sessions, and so does the first node of a cluster until
 * its first join. The importer then moves them into their partitions (import/import_out.h). */

#include "node/core/partition/state.h"
#include "node/core/shard_i.h"

/* The shards of a node learn of a change at different times. */
static inline bool node_is_alone(const struct shard *sh)
{
    return !sh->partitions || sh->partitions->outage.is_alone;
}

/* The partition of the backlog or history with this id, or its shard while the node is alone. */
static inline uint32_t queue_place(const struct shard *sh, struct bytes id)
{
    return node_is_alone(sh) ? node_home(sh->node, id) : node_partition(sh->node, id);
}

/* No import of this node proceeds while jobs can move between its local sessions: a job could be in two of
 * the copies, or in none. Each shard that is alone blocks them, and so does each such job on its way. The
 * calls are counted, and any shard may unblock. */
static inline void imports_block(struct shard *sh)
{
    __atomic_add_fetch(&sh->node->peers.import_blocks, 1, __ATOMIC_ACQ_REL);
}

static inline void imports_unblock(struct shard *sh)
{
    __atomic_sub_fetch(&sh->node->peers.import_blocks, 1, __ATOMIC_ACQ_REL);
}

static inline bool imports_are_blocked(const struct shard *sh)
{
    return peers_get(&sh->node->peers.import_blocks) != 0;
}

#endif
