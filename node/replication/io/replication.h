/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_IO_REPLICATION_H
#define COVEY_REPLICATION_IO_REPLICATION_H

/* The replication thread: it runs this node's part of the replicated store (cluster/raft), opens a partition
 * in a shard when the node begins to lead its group, and submits that partition's batches.
 *
 * The functions are called once each, in the order of this file.
 *
 * The functions with a struct replication do nothing for NULL, which a single node has. */

#include "cluster/io/cluster_io.h"
#include "node/core/partition/status.h"

struct io;
struct replication;
struct scrub_conf;

enum { REPLICATION_PARTITIONS = 16 };

struct replication_conf {
    struct cluster_io_conf cluster;
    const char *data_dir;
    uint64_t map_bytes_max;
    const char *zone;
    const struct scrub_conf *scrub;
    struct partition_key key;
    uint32_t expect;      /* 0: as many as there are seeds */
    uint32_t gather_ms;   /* see struct partition_conf */
    uint64_t takeover_ms; /* see struct partition_conf */
    uint32_t spacing_us;  /* between commits under steady load; 0: none, and no rounds (rounds.h) */
    bool serves_without_majority;
    bool serves_while_small; /* the same, until the cluster has three nodes */
    bool is_founded;         /* the node has moved to a cluster whose partitions exist */
};

/* For a node without a cluster, in place of all the rest. ERR_EXISTS, logged: its directory has replicated
 * sessions. */
MUST_USE enum err replication_check_unused(const struct replication_conf *conf);
/* Whether this data directory has never had a replicated store. */
bool replication_is_new(const struct replication_conf *conf);
/* These two are for a node that moves to another cluster, before replication_new(). Rows that cannot be read
 * count as sessions. */
bool replication_has_sessions(const struct replication_conf *conf);
/* Leaves an empty folder. Replicas with sessions are kept beside it. */
MUST_USE enum err replication_set_aside(const struct replication_conf *conf);
/* The objects in conf outlive the replication. Fills *partitions for node_new(). */
MUST_USE enum err replication_new(struct replication **out, struct partition_conf *partitions,
                                  const struct replication_conf *conf);
/* Has the cluster's port pass on Raft's connections. Before cluster_io_new(). */
void replication_share_port(struct replication *r, struct cluster_io_conf *cluster);
/* The workers and the cluster thread run. */
MUST_USE enum err replication_start(struct replication *r, struct io *io, struct cluster_io *cluster,
                                    const struct peers *peers);
const struct replication_ops *replication_ops(const struct replication *r);
/* Gives this node's leads to other nodes. Returns when that is done, or after wait_ms. */
void replication_hand_over(struct replication *r, uint32_t wait_ms);
/* Closes the partitions and ends the thread, while the workers and the cluster thread still run. */
void replication_stop(struct replication *r);
void replication_free(struct replication *r); /* after the workers have ended */

/* Reads the whole replicated store of a stopped node, and changes nothing. */
struct replication_survey {
    enum err result; /* ERR_CORRUPT: it is damaged. Else as salvage_open() */
    bool has_peers;  /* the node has replicated with other nodes */
};
struct replication_survey replication_survey(const char *data_dir);

#endif
