/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_SHARED_FILTERS_H
#define COVEY_CORE_PARTITION_SHARED_FILTERS_H

/* The filters of the partitions' shared subscriptions, as the node last heard them. A node that starts
 * without a majority cannot learn any routes. It may keep a message for the plain subscribers of such
 * partitions, but cannot pick a member of a shared subscription there. These filters tell it which messages
 * it has to refuse.
 *
 *     the node's STORE_META  "shared/" | u8 partition | be64 hash of the filter   the filter
 *                            "shared/" | u8 partition                             empty: all were heard
 *
 * A filter stays until the partition's next snapshot. */

#include "proto/base/bytes.h"

struct shard;
struct store_reader;

void shared_filters_init(struct shard *sh);
void shared_filters_load(struct shard *sh, struct store_reader *reader);
void shared_filters_fini(struct shard *sh);
/* Whether one of these partitions may have a shared subscription for the topic. */
bool shared_filters_match(const struct shard *sh, uint64_t partitions, struct bytes topic);

/* A snapshot of the partition's routes begins. */
void shared_filters_reset(struct shard *sh, uint32_t partition);
void shared_filters_add(struct shard *sh, uint32_t partition, struct bytes filter);
/* The snapshot is complete. */
void shared_filters_complete(struct shard *sh, uint32_t partition);

#endif
