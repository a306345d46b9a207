/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MESH_MESH_H
#define COVEY_MESH_MESH_H

/* The cluster side of a node: what its cluster thread runs. It ties the protocol machines of cluster/core to
 * the node's route table and, by mail, to its shards. Pure: bytes, datagrams, time and random numbers are
 * arguments, so a test runs five of these and their nodes in one process.
 *
 *     turn: mesh_set_time() -> whatever happened: wire_feed(), mesh_on_datagram(), mesh_on_mail(),
 * mesh_tick()
 *           -> mesh_flush() -> carry out what it left: mesh_datagram_take(), mesh_dial_take(),
 *              mesh_wire_take(), mesh_outbox_take()
 *
 * One thread at a time uses a mesh; that thread is a reader of the route table (RCU) like a worker. */

#include "cluster/core/member.h"
#include "node/core/node.h"
#include "node/core/partition/cluster_id.h"
#include "node/core/partition/key.h"
#include "node/core/roam/outdated.h"
#include "node/kit/skew.h"
#include "proto/base/list.h"
#include "proto/rpc/net_addr.h"
#include "proto/rpc/node_id.h"
#include "proto/base/hist.h"

struct mesh;
struct rpc_admin;

enum { MESH_ADDRESS_MAX = 256 };

/* The values with which a node has to restart before its peers accept it. */
struct mesh_restart {
    uint64_t epoch_above;
    struct partition_key key;
    struct cluster_id cluster; /* counts only with is_moving */
    struct outdated outdated;
};

/* Durations in milliseconds. */
struct mesh_conf {
    struct node *node;
    struct node_id id;
    uint64_t epoch; /* grows with each start of the node */
    const char *name;
    const char *cluster;
    struct cluster_id cluster_id;                               /* as stored */
    void (*restart)(void *ctx, const struct mesh_restart *how); /* may be NULL */
    void *restart_ctx;
    struct node_id former_id;     /* that the last run has given up with its outdated store; else zeros */
    struct net_addr advertise;    /* where others reach us, UDP and TCP */
    const char *mqtt_address;     /* host:port for Server Reference; "": none */
    bool has_seeds;               /* there are others, perhaps: see mesh_seeds_set() */
    bool serves_without_majority; /* cluster.without_majority: serve */
    struct members_conf members;
    uint64_t seed;
    uint64_t ring_bytes_max;  /* unacknowledged bytes of one link; 64 MiB */
    uint32_t frame_bytes_max; /* longer ones end the connection; above the largest MQTT packet */
    uint32_t ping_ms;         /* 500 */
    uint32_t silent_ms;       /* 1400: then the link counts as broken */
    uint32_t barrier_ms;      /* 250: SUBACK waits so long for the peers; 0: not at all */
    uint32_t claim_ms;        /* 500: CONNECT waits so long for arbiter and holder */
    uint32_t forward_ms;      /* 5000: PUBACK and PUBREC wait so long for a peer's answer */
    uint32_t redial_ms;       /* 500: between two attempts at one address; doubles up to 10 s */
    struct log_sink *log;
};
void mesh_conf_default(struct mesh_conf *c);

/* conf and what it points at outlive the mesh; so does the node. */
struct mesh *mesh_new(const struct mesh_conf *conf, uint64_t mono_ms, uint64_t wall_ms);
void mesh_free(struct mesh *m); /* all wires are finished; NULL is fine */

void mesh_set_time(struct mesh *m, uint64_t mono_ms, uint64_t wall_ms);
/* How far the cluster's date is ahead of the wall_ms that mesh_set_time() gets. */
int64_t mesh_date_ahead_ms(const struct mesh *m);
/* Timers. Every 20 ms or so. */
void mesh_tick(struct mesh *m);
/* Turns what gathered into frames, datagrams and mail. At the end of every turn. */
void mesh_flush(struct mesh *m);
/* Whether the next turn is to follow at once. */
bool mesh_has_work(const struct mesh *m);
/* Whether mesh_flush() may read retained messages from the store, to compare them with a peer's. */
bool mesh_is_scanning(const struct mesh *m);

/* ---- mail ----------------------------------------------------------------------------------------- */

/* From a shard's outbox for MAIL_TO_CLUSTER; works it off and frees it. */
void mesh_on_mail(struct mesh *m, struct mailbag *bag);
/* The bag for a shard, ownership to the caller; NULL: nothing. */
struct mailbag *mesh_outbox_take(struct mesh *m, uint32_t shard);

/* ---- who to talk to ------------------------------------------------------------------------------- */

/* Addresses where other nodes may be found, as configured or resolved; replaces the earlier ones. At its
 * first start a node knows nobody else: until one of them answers, clients wait as for members that are
 * known. */
void mesh_seeds_set(struct mesh *m, const struct net_addr *v, uint32_t n);
/* Is it worth resolving names again: no other member yet, or some are missing? */
bool mesh_wants_seeds(const struct mesh *m);
/* An address to dial now; false: none. The caller answers with a wire, or mesh_on_dial_failed(). */
bool mesh_dial_take(struct mesh *m, struct net_addr *to);
/* is_refused: a connection was made, and its handshake has failed. */
void mesh_on_dial_failed(struct mesh *m, const struct net_addr *to, bool is_refused);

/* Whether a link is up to the node, with another epoch. Its datagrams of this epoch may be a clone's. */
bool mesh_has_other_start(struct mesh *m, const struct node_id *id, uint64_t epoch);
void mesh_on_datagram(struct mesh *m, const struct net_addr *from, struct bytes d);
bool mesh_datagram_take(struct mesh *m, struct member_datagram *out);

/* ---- connections ---------------------------------------------------------------------------------- */

/* One connection to a peer, behind encryption: bytes in, bytes out. The I/O layer embeds it. */
enum wire_side { WIRE_DIALED, WIRE_ACCEPTED };
enum wire_state { WIRE_HELLO, WIRE_RESUME, WIRE_UP, WIRE_CLOSING };
struct wire {
    struct mesh *mesh;
    struct peer *peer; /* once HELLO told who it is */
    struct list all_link;
    struct list dirty_link;
    struct net_addr addr; /* of the other side of the connection; of a dialled one, as dialled */
    uint8_t side;
    uint8_t state;
    uint32_t version; /* that both speak */
    uint64_t features;
    uint64_t opened_ms;
    uint64_t rx_ms; /* when bytes last came */
    uint64_t tx_ms;
    uint64_t peer_epoch, peer_start;
    struct skew skew;       /* by the peer's HELLO */
    uint64_t clock_told_ms; /* see clocks.h */
    uint64_t rx_number;     /* of the last sequenced frame */
    uint64_t conversation;  /* that our RESUME named */
    uint64_t nonce;
    struct frame_buf *out; /* control frames before the link is attached */
    uint32_t out_at;
    uint8_t *in; /* the beginning of a frame */
    uint32_t in_n, in_cap;
};
/* A connection is there, handshake done. w is the caller's memory. HELLO is ready to be sent. */
void wire_init(struct wire *w, struct mesh *m, enum wire_side side, const struct net_addr *addr);
/* The connection is gone, whoever ended it. */
void wire_fini(struct wire *w);
/* Bytes from the peer. Afterwards the wire may be WIRE_CLOSING. */
void wire_feed(struct wire *w, struct bytes b);
/* What is to be written next; n 0: nothing. Valid until the next call on the mesh. */
struct bytes wire_out_peek(struct wire *w);
void wire_out_done(struct wire *w, uint32_t n);
/* The next wire that has bytes to send or is WIRE_CLOSING (write what wire_out_peek() gives, if it can be
 * written, and end it with wire_fini()); NULL: none. A wire that could not send everything is offered again
 * when there is more; the caller watches for writability meanwhile. */
struct wire *mesh_wire_take(struct mesh *m);

/* ---- operation ------------------------------------------------------------------------------------ */

/* Tells the others that we leave; done after a few gossip intervals, or at once when alone. */
void mesh_leave(struct mesh *m);
bool mesh_has_left(const struct mesh *m);
/* Joined (or alone by configuration) and every live peer's routes are complete. */
bool mesh_is_ready(const struct mesh *m);
/* Moves clients away, so many a second; 0 stops. For delay_ms the node only says that it drains, and serves
 * on, so that load balancers notice. A drain that is under way keeps its delay. Returns what is left of it.
 */
uint32_t mesh_drain(struct mesh *m, uint32_t clients_per_s, uint32_t delay_ms);
MUST_USE enum err mesh_forget(struct mesh *m, const struct node_id *id);
void mesh_join(struct mesh *m, const struct net_addr *seed);
/* Adds what the replicated store knows of the cluster. */
void mesh_tag_merge(struct mesh *m, struct cluster_tag tag);
/* For so long, closes all clients' connections and refuses messages, so that the sessions stand still. 0 ends
 * that. */
void mesh_hold(struct mesh *m, uint32_t ms);
/* Has the node start again as a member of the stranger's cluster, with the sessions in CLUSTER_MERGE_FILE.
 * ERR_NOTFOUND: no stranger has that address. ERR_AGAIN: the node is not held. */
MUST_USE enum err mesh_merge(struct mesh *m, const struct net_addr *stranger);

/* Why some data may still be on a single disk. Nodes tell each other these bits; 0.3.0 ignores them. */
enum mesh_transfer { MESH_IMPORTS_SESSIONS = 1, MESH_FETCHES_RETAINED = 2 };

/* What this node believes about a peer. */
struct mesh_peer_info {
    struct member member;
    bool is_linked;           /* a connection is up */
    bool is_replaced;         /* see member_is_replaced(); it is about to be forgotten */
    uint64_t linked_since_ms; /* wall clock: or not linked since */
    char link_why[96];        /* how the last connection ended, "" : never */
    uint32_t version;
    uint64_t features;
    uint64_t routes; /* of the peer, here */
    bool routes_complete;
    int64_t clock_error_ms; /* how far its machine's clock is ahead of the date */
    bool awaits_bans;       /* it has been linked, and its list of bans has not come */
    uint8_t transfers;      /* enum mesh_transfer, as last heard */
    uint64_t routes_acked;  /* of our changes, by the peer */
    uint64_t ring_bytes;
    uint64_t forwarded, received; /* messages */
    uint64_t dropped;             /* QoS 0 that found the ring full */
    uint64_t resent;              /* frames */
    uint64_t owed, owed_bytes;    /* messages that an earlier release has kept for it */
};
enum seed_state { SEED_NEW, SEED_MEMBER, SEED_SELF, SEED_SILENT, SEED_REFUSING, SEED_FOREIGN };
enum { MESH_SEEDS_SHOWN_MAX = 16, MESH_STRANGERS_MAX = 8 };
struct mesh_seed_info {
    struct net_addr addr;
    enum seed_state state;
};

/* Another node that has this node's id. */
struct mesh_clone_info {
    struct net_addr addr; /* port 0: none was met lately */
    bool is_first;        /* it was there first, and this node has no link */
};

struct mesh_info {
    int64_t clock_error_ms; /* how far the machine's clock is ahead of the date */
    struct member self;
    struct cluster_tag tag;
    /* Strangers: nodes of other clusters that were refused lately, because both sides have sessions. */
    struct net_addr strangers[MESH_STRANGERS_MAX];
    uint32_t strangers_n;
    bool awaits_merge; /* a node of another cluster is about to start again as a member of this one */
    struct mesh_clone_info clone;
    bool was_outdated; /* the node has lately given up an outdated store */
    bool is_held;
    bool is_ready;
    bool retained_complete;  /* the other nodes' retained messages are here, or nobody waits for them */
    bool retained_caught_up; /* it knows of no retained change that it or a linked peer has missed */
    uint8_t transfers;       /* enum mesh_transfer */
    bool is_draining;
    uint64_t drain_left; /* connections and sessions still to be moved; while it is held, connections */
    uint64_t route_seq, routes;
    uint64_t ids_arbitrated;
    uint32_t health;
    uint32_t seeds_n; /* addresses that were configured or resolved */
    struct hist_sum
        forwards; /* from a frame of messages being sent to all of it being answered, in milliseconds */
    uint64_t partitions, merges; /* peers that came back from the dead; sessions merged by it */
    char last_partition[192];    /* "" : none yet */
    uint32_t seeds_own;          /* seeds that have turned out to be this node */
    bool has_seeds_set;
    bool is_dialing; /* a seed or a peer has no link, and no call has found it silent yet */
    struct mesh_seed_info seeds[MESH_SEEDS_SHOWN_MAX]; /* the first of seeds_n */
    uint32_t peers_n;
    struct mesh_peer_info *peers; /* the caller's to free */
};
void mesh_info(struct mesh *m, struct mesh_info *out);

/* What administrators ask other nodes (rpc_admin of proto/rpc/messages.h). fn is called on the mesh's thread
 * with what another node sends, views that are valid during the call, and with NULL for a when a link to one
 * is up; those that are up already are told at once. fn NULL: such frames are dropped. */
void mesh_admin_hook(struct mesh *m, void (*fn)(void *ctx, const char *from, const struct rpc_admin *a),
                     void *ctx);
/* False: there is no link to a node of this name, or it is too old. */
bool mesh_admin_send(struct mesh *m, const char *node, const struct rpc_admin *a);
/* The peer of this name has named its cluster (node/tables/identity.c). Bans are held until all peers that
 * have been linked have done so: a join would drop those that were taken earlier, and nobody resends them. */
void mesh_peer_met(struct mesh *m, const char *node);
/* Compares the retained messages with all peers soon: this node has lost one. */
void mesh_retained_compare(struct mesh *m, void *unused);

/* Counters, for ctl and metrics. */
#define MESH_COUNTERS(X)                                        \
    X(FORWARDED, "cluster.messages.forwarded")                  \
    X(FORWARD_RECEIVED, "cluster.messages.received")            \
    X(FORWARD_UNMATCHED, "cluster.messages.received.unmatched") \
    X(FORWARD_DROPPED, "cluster.messages.dropped.ring_full")    \
    X(FORWARD_TIMEOUTS, "cluster.messages.unanswered")          \
    X(FORWARD_REPEATED, "cluster.messages.repeated")            \
    X(SHARED_REDISPATCHED, "cluster.messages.redispatched")     \
    X(BARRIER_WAITS, "cluster.barrier.waits")                   \
    X(BARRIER_TIMEOUTS, "cluster.barrier.timeouts")             \
    X(CLAIMS, "cluster.claims")                                 \
    X(CLAIM_TIMEOUTS, "cluster.claims.timeouts")                \
    X(TAKEOVERS, "cluster.sessions.taken_over")                 \
    X(HANDOVERS, "cluster.sessions.handed_over")                \
    X(MERGES, "cluster.sessions.merged")                        \
    X(WILLS_NOT_COPIED, "cluster.wills.not_copied")             \
    X(FRAMES_BAD, "cluster.frames.refused")                     \
    X(PEERS_FOREIGN, "cluster.peers.refused")                   \
    X(PARTITIONS, "cluster.partitions")                         \
    X(LINK_GAPS, "cluster.links.gaps")                          \
    X(LINK_RESETS, "cluster.links.reset")                       \
    X(RETAINED_SENT, "cluster.retained.sent")                   \
    X(RETAINED_TAKEN, "cluster.retained.taken")                 \
    X(RETAINED_STALE, "cluster.retained.stale")                 \
    X(DIGESTS_FAILED, "cluster.digests.failed")
enum mesh_counter {
#define X(id, name) MC_##id,
    MESH_COUNTERS(X)
#undef X
        MESH_COUNTERS_N
};
const char *mesh_counter_name(enum mesh_counter c);
uint64_t mesh_counter(const struct mesh *m, enum mesh_counter c);

#endif
