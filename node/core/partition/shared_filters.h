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

#include "proto/base/buffer.h"

struct shard;
struct store_reader;

struct shared_filters {
    uint64_t written[64]; /* hashes of rows: a route is announced again whenever a member comes or goes */
    /* As at the node's start: */
    uint64_t heard;        /* partitions, a bit each */
    struct buffer filters; /* u8 partition | be16 length, filter */
};

void shared_filters_load(struct shared_filters *all, struct store_reader *reader);
void shared_filters_fini(struct shared_filters *all);
/* Whether one of these partitions may have a shared subscription for the topic. */
bool shared_filters_match(const struct shared_filters *all, uint64_t partitions, struct bytes topic);

/* A snapshot of the partition's routes begins. */
void shared_filters_reset(struct shard *sh, uint32_t partition);
void shared_filters_add(struct shard *sh, uint32_t partition, struct bytes filter);

#endif
