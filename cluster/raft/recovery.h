/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_RECOVERY_H
#define COVEY_CLUSTER_RAFT_RECOVERY_H

/* The forced recovery of a group that has lost its majority for good. An operator orders it, through
 * multiraft_recover(), because it gives up what the lost voters alone had.
 *
 * It needs no order if every lost voter answers under a new id, with the copies of its snapshot. Then the
 * longest copy has all that is on any disk. tests/model/snapshots.pml checks that. */

#include "cluster/raft/state.h"

/* Notes whether the statuses show the group as lost, and recovers it if that needs no order. */
void recovery_tick(struct group *g);
/* Takes the order for the group with this id. It is carried out if this node too finds that
 * the group is lost, and that its own copy is the longest. */
void recovery_on_order(struct group *g, uint64_t id);
/* A peer says that the group of this node's copy exists no more. */
void recovery_on_ended(struct group *g);

#endif
