/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_REBUILD_H
#define COVEY_CLUSTER_RAFT_REBUILD_H

/* A store with a damaged page cannot be repaired in place, because no commit can change that page. A rebuild
 * copies all that can be read into a new store. The node keeps its id, its terms and its votes. Rows that are
 * left out become gaps of their copies (repair.h), and entries are missing as if they were damaged
 * (log_repair.h). */

#include "cluster/raft/records.h"

/* `to` is empty, and nothing else uses either store. ERR_CORRUPT: a record and its duplicate are damaged.
 * ERR_IO: the disk has an outage, and the caller tries again later.
 * Other errors as store_commit(). */
MUST_USE enum err rebuild_store(struct store *from, struct store *to, struct log_sink *log);

#endif
