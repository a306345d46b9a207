/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_GARBAGE_H
#define COVEY_CLUSTER_RAFT_GARBAGE_H

/* Deletes the rows and the log of copies that were dropped or replaced, a little with each commit, so that a
 * large copy does not hold up the groups that share the commit. The entries that a start has left out
 * of a long log go the same way. */

#include "cluster/raft/state.h"

/* Adds deletions to the commit that is about to begin, if there is garbage and its turn has come. */
void garbage_collect(struct multiraft *m);
/* When garbage_collect() is due; UINT64_MAX: there is no garbage. */
uint64_t garbage_deadline_ms(const struct multiraft *m);

#endif
