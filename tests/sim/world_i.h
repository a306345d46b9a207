/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SIM_WORLD_I_H
#define COVEY_SIM_WORLD_I_H

/* The inside of a world, for the files that make it up. */

#include "node/mesh/mesh.h"
#include "tests/sim/world.h"
#include "tests/sim/world_old_disk.h"

enum { PIPES_MAX = 128, BOOT_WALL_MS = 1700000000, STOP_MS = 1200 };

struct commit {
    struct store_batch batch;
    bool under_way;
    uint64_t due_ms;
};

struct world_node {
    struct world *world;
    uint32_t number;
    uint32_t shards;
    struct settings settings;
    struct store *store;
    struct node *node; /* NULL: down */
    struct mesh *mesh; /* NULL: down, or the only node */
    struct log_sink log;
    char name[16];
    uint64_t member;                     /* its key among Raft's members */
    const struct replicator *replicator; /* NULL: it is the only node */
    uint64_t epoch;
    uint64_t starts; /* with all its disks */
    uint32_t wipes;
    struct old_disk old_disk;
    struct net_addr addr;
    uint64_t stalled_until_ms;
    int64_t clock_ms; /* what the wall clock is off */
    uint32_t machine_starts;
    uint64_t own_ms; /* the node's own time at moment 0: it does not follow a clock that is set */
    bool disk_full;
    uint64_t disk_hangs_until_ms;
    uint32_t disk_delay_ms; /* of each commit */
    uint64_t stop_ms;       /* an orderly end: not before; 0: none has begun */
    struct commit commits[SIM_SHARDS_MAX];
    struct store_batch deferred;       /* goes with the next commit, as in storage/writer.c */
    uint64_t deferring, deferred_lost; /* a bit for each shard with operations in it, or in one that failed */
    /* First in, first out, by pair; the last of each is the cluster thread. */
    struct mailbag *mail[SIM_SHARDS_MAX + 1][SIM_SHARDS_MAX + 1];
};

struct datagram {
    uint64_t due_ms;
    struct net_addr from, to;
    uint32_t n;
    uint8_t b[MEMBER_DATAGRAM_MAX];
    struct datagram *next;
};

/* A connection between two nodes. */
struct stream_end {
    struct wire wire;
    bool is_open;
    uint32_t node;
    struct wbuf in; /* on the way to this end */
    uint64_t in_due_ms;
};
struct stream {
    struct stream_end ends[2];
    bool is_broken;
};

struct world {
    uint64_t random;
    uint64_t now_ms;
    uint32_t nodes_n, partitions_n;
    bool has_mixed_shards;
    unsigned fault_percent;
    struct world_node nodes[SIM_NODES_MAX];
    struct pipe_end *pipes[PIPES_MAX];
    struct datagram *datagrams;
    struct stream **streams;
    uint32_t streams_max; /* a dial fails when so many are open */
    bool cut[SIM_NODES_MAX][SIM_NODES_MAX];
    uint32_t slow_ms[SIM_NODES_MAX][SIM_NODES_MAX]; /* what goes from one to the other takes so much longer */
    uint32_t bytes_per_s[SIM_NODES_MAX][SIM_NODES_MAX]; /* of a connection, at most; 0: no limit */
    uint64_t unlinked_ms[SIM_NODES_MAX][SIM_NODES_MAX]; /* the last time */
    unsigned loss_percent;
    unsigned resend_percent; /* of what connections carry: it is lost, and comes with TCP's next attempt */
    uint32_t delay_ms;
    uint32_t step_ms, commit_ms;            /* take so long at most */
    uint32_t flush_ms;                      /* storage.flush_interval */
    void (*mesh_tune)(struct mesh_conf *c); /* NULL: the defaults */
    struct world_timers timers;
    struct raft_world *raft;     /* NULL: there is one node */
    uint32_t raft_commit_ms;     /* nearly all commits of the replicated store take less */
    unsigned raft_break_percent; /* of world_break(): Raft's link breaks too */
    bool serves;                 /* cluster.without_majority: serve */
    bool is_unfounded;
    bool is_first_alone; /* see world_set_first_alone() */
    bool is_whole;
    bool has_death; /* since it was last whole */
    uint64_t death_ms;
    uint64_t breaches;
    uint64_t timeouts, subscribe_timeouts;
    bool has_unconfirmed_routes; /* a partition has sent a SUBACK without a node's confirmation */
    uint8_t next_address;
    char disagreement[200];
    struct trace *trace;
};

/* ---- world_node.c --------------------------------------------------------------------------------- */
void world_node_init(struct world_node *n, struct world *w, uint32_t number);
void world_node_fini(struct world_node *n);
void world_node_start(struct world_node *n, uint32_t shards);
void world_node_drop(struct world_node *n); /* what was not committed goes with it */
void world_node_turn(struct world_node *n);
void world_node_commit_some(struct world_node *n); /* of what is under way, and nobody hears of it */
bool world_node_is_busy(const struct world_node *n);
static inline uint64_t world_node_clock_ms(const struct world_node *n)
{
    return (uint64_t)((int64_t)(BOOT_WALL_MS + n->world->now_ms) + n->clock_ms);
}
static inline uint64_t world_node_own_ms(const struct world_node *n)
{
    return n->own_ms + n->world->now_ms;
}

/* ---- world_pipe.c --------------------------------------------------------------------------------- */
void pipes_turn(struct world_node *n, struct shard *sh);
void pipes_flush(struct world_node *n, struct shard *sh);
void pipes_cut(struct world_node *n);

/* ---- world_net.c ---------------------------------------------------------------------------------- */
void net_mesh_start(struct world_node *n);
void net_mesh_drop(struct world_node *n);
void net_turn(struct world_node *n);
void net_deliver(struct world *w);
/* When bytes that one node writes to a connection now arrive at the other. */
uint64_t net_due_ms(struct world *w, uint32_t from, uint32_t to);
void net_free(struct world *w);
void net_look_whole(struct world *w);
void net_explain(const struct world *w);
bool net_is_busy(const struct world *w);

/* ---- world_faults.c -------------------------------------------------------------------------------- */
/* Nodes that have done all for their orderly end are down. */
void faults_turn(struct world *w);

/* ---- the replicated store, see world_raft.h ------------------------------------------------------- */

void replicas_init(struct world *w);
void replicas_fini(struct world *w);
void replicas_start(struct world_node *n);
void replicas_stop(struct world_node *n); /* an orderly end begins */
void replicas_drop(struct world_node *n); /* after the node's shards, which read the store */
void replicas_commit_some(struct world_node *n);
void replicas_wipe(struct world_node *n);
void replicas_turn(struct world_node *n);
void replicas_shard_turn(struct world_node *n, uint32_t shard);
void raft_net_step(struct world *w);
void raft_net_break(struct world *w, uint32_t a, uint32_t b);
bool replicas_is_busy(const struct world *w);
/* Every node is up and has the routes of all partitions, and these have their replicas. */
bool replicas_has_leaders(const struct world *w);
/* How often the leaders of partitions have sent SUBACKs without the confirmation of a linked node. */
uint64_t replicas_subscribe_timeouts(const struct world *w);
/* All linked nodes have confirmed the present routes to each leader. */
bool replicas_routes_are_confirmed(const struct world *w);

/* ---- world_retained.c ----------------------------------------------------------------------------- */
/* NULL: all nodes have the same. Otherwise what differs. */
const char *retained_disagreement(struct world *w);

#endif
