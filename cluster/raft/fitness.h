/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_FITNESS_H
#define COVEY_CLUSTER_RAFT_FITNESS_H

/* How fit a node is to lead. One that is full, has a slow disk or reaches fewer members than another voter
 * hands its leads to that voter, and gets none back until it has been as fit for lead_back_ms. */

#include "cluster/raft/state.h"

/* The commit under way has ended. Also adapts commit_bytes_max to the speed of the disk. */
void fitness_on_commit(struct multiraft *m);
/* Looks at a commit that lasts, and has a slow node commit now and then, so that it notices its recovery. */
void fitness_tick(struct multiraft *m);
/* Whether the commit under way has taken longer than `ms`, plus the time that its size explains. What the
 * store has flushed of its journal meanwhile counts for that size. */
bool commit_is_late(const struct multiraft *m, uint32_t ms);
/* Above 0: a is fitter than b. Below 0: it is less fit. */
int fitness_compare(const struct node_status *a, const struct node_status *b);

#endif
