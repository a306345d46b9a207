/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_LEAD_H
#define COVEY_CLUSTER_RAFT_LEAD_H

/* A leadership: from the barrier that begins it, through serving, to its end. See enum lead_state. */

#include "cluster/raft/state.h"

/* Moves the leadership on after anything that may have changed Raft's state or the applied index. */
void lead_update(struct group *g);
/* Sends heartbeats, and looks for another founding of the group. */
void lead_tick(struct group *g);
/* Whether a server answers, and has what was committed a moment ago. */
bool lead_is_keeping_up(const struct group *g, const struct server *s);
/* Gives the caller notice, then stops serving and asks a voter to take over. If that voter does not, a new
 * leadership begins here. */
void lead_hand_over(struct group *g, uint64_t id);

#endif
