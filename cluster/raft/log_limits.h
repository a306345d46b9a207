/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_LOG_LIMITS_H
#define COVEY_CLUSTER_RAFT_LOG_LIMITS_H

/* How long a group's log may grow, and how quickly it is cut. */

#include "cluster/raft/state.h"

/* The most that the log keeps for a server that is behind. */
uint64_t log_bytes_max(const struct group *g);
/* Whether a commit that cuts the log up to index is small enough to cut the next entry too. */
bool log_may_cut_more(const struct group *g, uint64_t index);

#endif
