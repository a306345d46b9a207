/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_SHARED_FILTERS_H
#define COVEY_CORE_PARTITION_SHARED_FILTERS_H

/* The partitions' shared subscriptions, as the node last heard them. A node that starts without a majority
 * cannot learn any routes. A message that it keeps for all partitions reaches only their plain subscribers,
 * because the publisher's node has to address each group. So the node starts with the stored routes of the
 * groups, until the leaders replace them; stream/unmatched.h serves the others. With `refuse`, the filters
 * tell it which messages to refuse.
 *
 *     the node's STORE_META  "shared/" | u8 partition | be64 hash of the value   filter | u8 0 | group
 *                            "shared/" | u8 partition                            empty: all were heard
 *
 * Releases before 0.5.0 have stored the filter alone. */

#include "proto/base/bytes.h"

struct route_change;
struct shard;
struct store_reader;

void shared_filters_init(struct shard *sh);
/* Also adds the routes of the shard's partitions to the route table, with no member online. */
void shared_filters_load(struct shard *sh, struct store_reader *reader);
/* Takes those routes out again, on a node that turns out to have no cluster. */
void shared_filters_unload(struct shard *sh);
void shared_filters_fini(struct shard *sh);
/* Whether one of these partitions may have a shared subscription for the topic. */
bool shared_filters_match(const struct shard *sh, uint64_t partitions, struct bytes topic);

/* A snapshot of the partition's routes begins. */
void shared_filters_reset(struct shard *sh, uint32_t partition);
void shared_filters_change(struct shard *sh, uint32_t partition, const struct route_change *route);
/* The snapshot is complete. */
void shared_filters_complete(struct shard *sh, uint32_t partition);

#endif
