/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MIRROR_INTERIM_H
#define COVEY_CORE_MIRROR_INTERIM_H

/* Once a partition has committed the packet id of a QoS 2 message, or the end of a will, no leader publishes
 * that message again. So a row that it makes gets an interim copy in the same batch, whose owner is the
 * leadership. The copy is deleted when the node's mirror has the row. If the leader has changed by then, the
 * node tells the new one by MESSAGE_RELEASE. Otherwise the new leader takes the copy over.
 *
 * A delayed message goes into the node's store only after the partition's commit: until then a new leader
 * might get it again from its publisher. */

#include "node/core/partition/mirror/piece.h"

struct pending;
struct shard_message;

enum { INTERIM_GRACE_MS = 10000 }; /* for which a new leader waits for MESSAGE_RELEASE */

/* Puts the copy, and the row. Takes the publisher's reference, which may be NULL. */
void interim_put(struct partition *home, struct pending *publisher, const struct piece_entry *row);

/* Has the copy of an earlier leadership deleted, which this node has taken over as `lead`: also when that has
 * ended meanwhile, so that the next leader does not take the copy over again. */
void interim_release(struct shard *sh, const struct leadership *lead, uint64_t owner,
                     const struct piece_entry *row);

void interims_tick(struct shard *sh);
void interims_fini(struct shard *sh);
void interim_on_release(struct shard *sh, const struct shard_message *m);

#endif
