/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_OUTDATED_H
#define COVEY_CORE_ROAM_OUTDATED_H

/* What a node drops from an outdated store (runs.h) before it starts again, under a new id. It keeps what it
 * has taken since the restore, and what no other node has. */

#include "node/core/roam/runs.h"
#include "proto/rpc/node_id.h"
#include "storage/store.h"

/* In STORE_META, followed by a node's id: the run that this node has last heard of it. */
#define WITNESS_PREFIX "witness/"

struct outdated {
    bool is_found;
    bool is_by_peer;      /* a peer's own store is newer; otherwise only the node's mirror is known to be */
    bool is_replicated;   /* the cluster's partitions have the sessions and the mirrors */
    bool is_unused;       /* the node has served no client since the restore */
    uint64_t restored_ms; /* by the node's own time */
    uint64_t clock_ms;    /* the same by the clock, which requests go by */
    struct node_id id;    /* that the node gives up */
    uint64_t epochs[NODE_RUNS_MAX]; /* of the runs since the restore */
    uint32_t epochs_n;
};

/* Adds the changes to the batch, but for the new id and the shared tables. */
MUST_USE enum err outdated_rows_drop(struct store_batch *b, struct store *store, const struct outdated *o);

#endif
