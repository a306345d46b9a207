/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_CLUSTER_ID_H
#define COVEY_CORE_PARTITION_CLUSTER_ID_H

/* The cluster that a node's replicas belong to. Its id is the time at which its partitions were founded, so
 * a cluster of release 0.2.0 has one too. Decision 87 says what happens when two clusters meet.
 *
 *     STORE_META  "cluster_id"  be64 id | be64 merged id | u8 flags */

#include "proto/base/err.h"
#include "proto/rpc/cluster_tag.h"

struct shard;
struct store;
struct store_batch;

struct cluster_id {
    struct cluster_tag tag;
    uint64_t merged_id; /* the node's former cluster, if its sessions were moved here; else 0 */
    bool has_moved;     /* the node has come from another cluster, and founds no partitions */
    bool is_moving;     /* its replicas are still those of that cluster */
    bool has_backup;    /* while it moves: it brings that cluster's sessions, in CLUSTER_MERGE_FILE */
};

/* In the data directory. */
#define CLUSTER_MERGE_FILE "merge.backup"

/* A record that is missing or damaged gives zeros: the replicas tell the id again. */
MUST_USE enum err cluster_id_load(struct cluster_id *out, struct store *store);
void cluster_id_put(struct store_batch *b, const struct cluster_id *c);
/* For MAIL_CALL, with a struct cluster_id that is freed. */
void cluster_id_store(struct shard *sh, void *cluster);

#endif
