/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_SLICES_H
#define COVEY_CORE_PARTITION_SLICES_H

/* Work that grows with the size of a partition is done in slices: loading it, closing it, broadcasts,
 * dropping the tunnels of a broken link, visiting its edges, and replacing its routes. A shard runs one slice
 * in each turn, and its partitions take turns (dispatch.c). */

#include "node/core/partition/state.h"
#include "node/core/shard_i.h"

enum { SLICE_SIZE_DEFAULT = 4000 };

/* The work of one slice, counted in sessions, subscriptions, deliveries or routes. */
static inline int32_t slice_size(const struct shard *sh)
{
    const uint32_t size = sh->node->conf.partitions.slice_size;
    return size ? (int32_t)size : SLICE_SIZE_DEFAULT;
}

/* The partition gets a slice in a later turn. */
static inline void slice_request(struct shard *sh, uint32_t partition)
{
    sh->partitions->slices.due |= 1ull << partition;
}

#endif
