/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_SALVAGED_H
#define COVEY_CLUSTER_RAFT_SALVAGED_H

/* Makes a store that salvage_copy() has filled safe to start from. Errors are those of store_commit(). */

#include "storage/salvage/salvage.h"

/* After salvage_open_exact(). The store lacks only rows and entries, as after a rebuild (rebuild.h), so the
 * node keeps its id and its votes. ERR_CORRUPT: more than that may be lost. */
MUST_USE enum err salvaged_mark_gaps(struct store *store, struct salvage *from);

/* After salvage_open(). The node may have lost a vote or a commit, so it gets the new Raft id, and its copies
 * are marked as salvaged (records.h). */
MUST_USE enum err salvaged_mark_outdated(struct store *store, struct salvage *from, uint64_t id);

#endif
