/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_SIM_WORLD_RAFT_H
#define COVEY_TESTS_SIM_WORLD_RAFT_H

/* A node's part of the replicated store in the simulated world: the real cluster/raft and node/replication,
 * with a disk in memory, links of their own, and calls to the shards that take their time. */

#include "node/replication/leads.h"
#include "node/replication/survey.h"
#include "tests/sim/world_i.h"

/* A call on its way to a shard, or from there to the replicated store. */
struct raft_call {
    struct list link;
    enum { CALL_SHARD, CALL_SUBMIT, CALL_ANSWERED, CALL_RESIGN } what;
    void (*fn)(struct shard *sh, void *arg);
    void *arg; /* of fn, or the batch */
    struct leadership lead;
};

/* A node's end of its link to another node. */
struct raft_link {
    uint32_t connection; /* as the node has been told; 0: the link is down */
    struct list inbox;   /* frames, and the beginnings and ends of connections */
    size_t inbox_bytes;
    uint64_t held_until_ms; /* nothing arrives before */
};

struct raft_node {
    struct world_node *node;
    struct store *file;
    struct multiraft *raft; /* NULL: the node is down */
    struct replicator replicator;
    struct leads leads;
    struct list to_shard[SIM_SHARDS_MAX], from_shards;
    const struct store_batch *batch; /* the commit under way */
    enum store_way way;
    uint64_t commit_ms;
    uint64_t started_ms, survey_ms;
    uint32_t members; /* the nodes that Raft has been told of, a bit each */
    struct partition_outage outage;
    struct raft_link links[SIM_NODES_MAX];
};

struct raft_world {
    struct raft_node nodes[SIM_NODES_MAX];
    struct raft_connection {
        uint32_t number;                         /* 0: there is none */
        uint64_t silent_ms;                      /* since when nothing has passed; 0: it works */
    } connections[SIM_NODES_MAX][SIM_NODES_MAX]; /* by the lower node first */
    uint32_t connections_made;
    uint64_t leaderships;
};

static inline struct raft_node *raft_node_of(const struct world_node *n)
{
    return &n->world->raft->nodes[n->number];
}

/* ---- world_raft_net.c ---- */

void raft_net_send(void *raft_node, uint64_t member, struct bytes head, struct bytes body);
size_t raft_net_backlog(void *raft_node, uint64_t member);
/* Gives the node what has arrived for it. */
void raft_net_deliver(struct raft_node *r);
/* The node's process has ended. */
void raft_net_drop(struct raft_node *r);

#endif
