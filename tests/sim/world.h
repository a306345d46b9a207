/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SIM_WORLD_H
#define COVEY_SIM_WORLD_H

/* Whole nodes without any I/O: shards that take their turns in a random order, mail that takes its time,
 * commits that take theirs and sometimes fail, connections as byte pipes that deliver in pieces, crashes that
 * leave only what was committed. With more than one node they form a cluster over a network that delays,
 * loses, doubles and reorders datagrams, breaks connections and splits. A cluster keeps its partitions in the
 * real replicated store (world_raft.h). Time is virtual; everything follows from the seed. */

#include "node/core/conn.h"
#include "node/core/node.h"
#include "tests/store/mem.h"
#include "tests/sim/wire.h"

enum { SIM_NODES_MAX = 20, SIM_SHARDS_MAX = 20, WORLD_PARTITIONS = 4 /* in most worlds */ };
/* As a number of shards: each node has 1, 3, 12 or 20, drawn anew at each of its starts. */
enum { SHARDS_MIXED = 0 };
enum { WORLD_CLAIM_MS = 500 }; /* cluster.claim_timeout */

struct world_size {
    uint32_t nodes, shards, partitions;
};

struct world;
struct world_node;

/* A connection of a simulated client. */
struct pipe_end {
    struct conn core; /* the broker's side */
    struct world *world;
    uint32_t node;
    bool is_open;                                /* the broker's side lives */
    bool is_gone;                                /* the client has dropped it */
    bool broker_ended;                           /* the client may see the end once it has read `down` */
    struct wbuf up;                              /* on the way to the broker */
    struct wbuf held;                            /* arrived, but not a whole packet yet */
    struct wbuf down;                            /* on the way to the client */
    uint64_t stalled_since_ms, stalled_until_ms; /* the client's last pauses in reading one output */
};

/* The settings of a cluster that decide how its mechanisms meet. */
struct world_timers {
    uint32_t forward_ms, gather_ms;                                           /* see struct partition_conf */
    uint32_t piece_bytes, blob_window_bytes, outbox_memory_bytes, slice_size; /* likewise */
    uint32_t blob_bytes, journal_cost;                                        /* as in struct node_conf */
    uint32_t election_ms, lead_back_ms, log_bytes;                            /* see struct multiraft_conf */
    bool has_rounds;
    bool has_old_disks; /* see world_old_disk.h */
    struct payload_conf payloads;
    uint32_t stall_ms; /* a slow reader stops so long within a large payload */
};

/* A world with the product's default timers. */
struct world *world_new(uint64_t seed, struct world_size size);
struct world *world_new_timed(uint64_t seed, struct world_size size, const struct world_timers *timers);
void world_free(struct world *w);

uint64_t world_random(struct world *w, uint64_t below);
bool world_chance(struct world *w, unsigned percent);
uint64_t world_now_ms(const struct world *w);
uint32_t world_nodes(const struct world *w);

/* A new connection to a node, which is up. Any shard accepts it, and passes it on as node/io/ioconn.c does.
 * The id may be empty. The caller frees it with pipe_free() after pipe_drop(). */
struct pipe_end *pipe_new(struct world *w, uint32_t node, const char *client_id);
/* The client is gone; what was on its way up may be lost. */
void pipe_drop(struct pipe_end *p);
void pipe_free(struct pipe_end *p);

/* One step of time: every shard takes a turn. */
void world_step(struct world *w);
/* Commits fail with this chance in per cent, from now on. */
void world_faults(struct world *w, unsigned commit_percent);
/* The node dies and comes back with `shards` shards: what was not committed is gone, connections end. */
void world_crash(struct world *w, uint32_t node, uint32_t shards);
/* Is anything on its way: mail, commits, bytes? */
bool world_is_busy(const struct world *w);
/* The sum of a counter over all nodes that are up since their last start. */
uint64_t world_counter(const struct world *w, const char *name);
/* The node's local session of this client id. NULL: there is none, or the node is down. */
struct session *world_session(const struct world *w, uint32_t node, const char *client_id);

/* ---- a cluster's partitions ----------------------------------------------------------------------- */

/* Holds back the founding of a new world's partitions, or lets it begin. Until then, nodes give their clients
 * local sessions. */
void world_set_founded(struct world *w, bool is_founded);
/* Until the founding, node 0 acts as between `cluster init` and the first join. */
void world_set_first_alone(struct world *w);
/* The partition's leader, if it has one, hands its lead to another voter, or begins a new leadership. Most
 * often it has no time to finish its work. */
void world_depose(struct world *w, uint32_t partition);
/* The leader finishes its work first. */
void world_hand_over(struct world *w, uint32_t partition);
/* Nothing passes on the node's Raft links for so long. Its other links work, so its deposed leaders run on.
 */
void world_hold_raft(struct world *w, uint32_t node, uint32_t ms);
/* Each partition has a leader and all its replicas, on nodes that are up. */
bool world_is_safe(const struct world *w);
uint64_t world_elections(const struct world *w);
/* The rows of a table that all partitions have committed. */
uint64_t world_rows(const struct world *w, enum store_table table);
/* With empty queues: the records of blobs, and the pieces that belong to no row. */
uint64_t world_leaks(const struct world *w);
/* The messages that backlogs and connected sessions count as waiting. */
uint64_t world_queued(const struct world *w);
/* Whether a partition has committed a session of this client id. */
bool world_has_stored(const struct world *w, const char *client_id);

/* ---- a cluster's faults --------------------------------------------------------------------------- */

/* The node dies and stays away; back with the disk as it was committed, at another address when moved. */
void world_down(struct world *w, uint32_t node);
/* Likewise, but a commit that is under way may have reached the disk. */
void world_kill(struct world *w, uint32_t node);
/* The node, which is down, loses its disk, and so its id. */
void world_wipe(struct world *w, uint32_t node);
enum world_return { WORLD_SAME_ADDRESS, WORLD_OTHER_ADDRESS };
void world_up(struct world *w, uint32_t node, enum world_return how);
bool world_is_up(const struct world *w, uint32_t node);
/* Nothing passes from a to b any more, until world_heal(). */
void world_cut(struct world *w, uint32_t a, uint32_t b);
void world_heal(struct world *w);
/* The connections between two nodes break; they may dial again. */
void world_break(struct world *w, uint32_t a, uint32_t b);
/* Datagrams are lost and doubled with this chance in per cent; everything takes up to delay_ms. */
void world_network(struct world *w, unsigned loss_percent, uint32_t delay_ms);
/* Packets are lost with this chance in per cent: datagrams for good, those of connections until TCP has sent
 * them again. */
void world_lose(struct world *w, unsigned percent);
/* The node does nothing for so long (as under SIGSTOP). */
void world_stall(struct world *w, uint32_t node, uint32_t ms);
/* Both ways between two nodes, and no others. */
void world_cut_link(struct world *w, uint32_t a, uint32_t b);
void world_heal_link(struct world *w, uint32_t a, uint32_t b);
/* Commits of the node fail until there is room again. */
void world_disk_full(struct world *w, uint32_t node, bool is_full);
/* No commit of the node ends for so long. */
void world_disk_hang(struct world *w, uint32_t node, uint32_t ms);
/* An orderly end, as by SIGTERM: the others are told, connections end, the store gets the rest. The node is
 * down by itself some steps later, and takes no new connection before. */
void world_stop(struct world *w, uint32_t node);
/* Nodes defer what nobody waits for, as with this storage.flush_interval. Without a call they do not. */
void world_defer(struct world *w, uint32_t flush_ms);
/* Its wall clock jumps. While the node is down: because its machine starts anew. */
void world_clock_jump(struct world *w, uint32_t node, int64_t ms);
/* Whether a way to or from the node is cut. The nodes may not have noticed yet. */
bool world_has_cut(const struct world *w, uint32_t node);
/* Every node is up, linked with every other and has all of its routes, and that has been so since all of them
 * had confirmed all routes. Always true with one node that is up. */
bool world_is_whole(const struct world *w);
/* Has one node a link to the other one, whatever it knows of its routes? Both are up. */
bool world_reaches(const struct world *w, uint32_t from, uint32_t to);
/* Every node is up and reaches every other. */
bool world_is_linked(const struct world *w);
/* How often it has ceased to be whole. */
uint64_t world_breaches(const struct world *w);
/* The last time that a node of a cluster was down or counted as dead, or that the cluster was not whole again
 * after that. 0: never. */
uint64_t world_death_ms(const struct world *w);
/* NULL: all nodes agree on members, routes and the holders of sessions; otherwise what differs. To be asked
 * when it is whole and quiet. */
const char *world_disagreement(struct world *w);
/* NULL: no disk holds anything that was to pass; otherwise what is left. */
const char *world_left_over(struct world *w);
/* When two nodes last could not talk to each other; for one node: when it was last down or stood still. */
uint64_t world_linked_since(const struct world *w, uint32_t a, uint32_t b);
/* Prints what the nodes' links are doing. */
void world_explain(const struct world *w);

/* The last lines of what happened; equal seeds give equal hashes. */
void world_trace(struct world *w, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void world_trace_print(const struct world *w);
uint64_t world_trace_hash(const struct world *w);
void world_trace_live(struct world *w); /* print each line as it comes */

#endif
