/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_ROUTE_SYNC_H
#define COVEY_CORE_PARTITION_ROUTE_SYNC_H

/* A node takes the announcements of leaders (announce.h) into its route table. It accepts a new leader only
 * when it has all of that leader's routes.
 *
 * - CONFIRMING: A snapshot, or the pages after a digest that differs, confirm the routes that the leader has.
 * - SWEEPING: The other routes of the partition go, in slices.
 * - RESETTING: Another snapshot or digest has interrupted these stages, so their confirmations are reset. */

#include "node/core/partition/message.h"

/* Takes an announcement into the node's route table, and answers it. Returns true if it names a new leader,
 * which is *out. */
bool announcement_take(struct shard *sh, const struct shard_message *m, struct leader *out);
/* Reads the leader from MESSAGE_RESIGNING or MESSAGE_RESIGNED. False: this node knows another one. */
bool resignation_take(struct shard *sh, const struct shard_message *m, struct leader *out);
/* Returns those of the partitions, a bit each, whose routes no leader keeps current: this node reaches none,
 * or has not heard from it since their link lost frames. Such a leader may have restarted, and lead no more.
 */
uint64_t partitions_unannounced(const struct shard *sh, uint64_t partitions);
/* Takes the partitions out of `stale` that have announced their routes, or have had the time for it. */
void stale_routes_end(struct shard *sh);
/* Runs the next slice of sweeping or resetting, if there is one. */
void route_sync_step(struct shard *sh, uint32_t partition);

#endif
