/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_SALVAGED_H
#define COVEY_CLUSTER_RAFT_SALVAGED_H

/* Makes a store from a salvage or a snapshot safe to start from. Errors are those of store_commit(). */

#include "storage/salvage/salvage.h"

/* After salvage_open_exact(). The store lacks only rows and entries, as after a rebuild (rebuild.h), so the
 * node keeps its id and its votes. ERR_CORRUPT: more than that may be lost. */
MUST_USE enum err salvaged_mark_gaps(struct store *store, struct salvage *from);

/* After salvage_open(). The node may have lost a vote or a commit, so it gets the new Raft id, and its copies
 * are marked as salvaged (records.h). */
MUST_USE enum err salvaged_mark_outdated(struct store *store, struct salvage *from, uint64_t id);

/* Copies a stale store into an empty one, as rebuild_store() does. The node gets the new Raft id, and
 * remembers the former one. Its copies are marked as salvaged. */
MUST_USE enum err salvaged_copy_snapshot(struct store *from, struct store *to, uint64_t id,
                                         struct log_sink *log);

#endif
