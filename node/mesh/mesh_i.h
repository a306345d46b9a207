/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MESH_MESH_I_H
#define COVEY_MESH_MESH_I_H

/* The inside of a mesh, for the files of this folder: each part belongs to one of them. */

#include "cluster/core/arbiter.h"
#include "cluster/core/link.h"
#include "cluster/core/routelog.h"
#include "node/core/partition/traffic.h"
#include "node/core/roam/claim.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/peers.h"
#include "node/core/roam/roster.h"
#include "node/kit/ptrtab.h"
#include "node/route/subs.h"
#include "node/mesh/mesh.h"
#include "proto/base/check.h"
#include "proto/base/list.h"
#include "proto/rpc/messages.h"
#include "proto/rpc/version.h"

enum {
    SLOT_NONE = 0xff,
    FLUSH_BYTES_MAX = 512 << 10, /* of route pages and deltas for one peer in one turn */
    ROUTE_BODY_MAX = 128 << 10,
    DIAL_ROUND_MS = 20000, /* within which a member that can be reached is linked again */
};

/* Another node, from when it is first heard of until it is forgotten. */
struct peer {
    uint32_t number; /* 0..PEERS_MAX - 1 */
    uint32_t life;   /* grows each time the conversation begins anew */
    struct node_id id;
    uint64_t epoch, start;  /* as in its HELLO */
    uint64_t position_told; /* of this node's store, on the latest connection */
    char name[MEMBER_NAME_MAX];
    struct net_addr addr;
    bool is_forgotten;
    bool is_dead; /* SWIM says so, or it has left: nothing is sent to it and nothing waited for */
    struct wire *wire;
    struct link link;
    uint64_t generation;      /* of the link, as the shards were last told; see struct peer_link */
    uint64_t resume_until_ms; /* the link is down, and its generation ends then; else 0 */
    uint32_t ends_unanswered; /* of generations, see shard_frames.c */
    bool was_linked;
    uint32_t last_gap; /* see struct query_mail */
    struct skew skew;
    uint64_t skew_ms;          /* monotonic: as of then; 0: it is not known */
    uint64_t machine_ahead_ms; /* its clock, of its own time; modulo 2^64 */
    uint64_t link_ms;          /* wall clock: linked since, or not linked since */
    char link_why[96];
    char mqtt_address[MESH_ADDRESS_MAX]; /* where clients may be sent; "": not known */
    uint64_t dial_ms;                    /* monotonic: not before */
    uint32_t dial_wait_ms;
    bool was_silent;      /* a call has found nobody at its address */
    bool is_called;       /* and there is no connection yet */
    uint64_t unlinked_ms; /* monotonic */
    uint32_t version;
    uint64_t features;
    uint8_t room;                            /* enum link_room that the shards were told */
    uint8_t transfers_told, transfers_heard; /* enum mesh_transfer, on the latest connection */

    /* routes */
    struct routefeed feed;
    struct routetake take;
    uint64_t turned; /* our shards have all begun a turn since they can know its routes up to this number */
    uint64_t turning_seq; /* and up to this one, when `turning` more have */
    uint32_t turning;
    uint8_t slot;      /* the set that counts; SLOT_NONE */
    uint8_t slot_load; /* the one that a snapshot goes into; SLOT_NONE */

    struct roster_entry noted; /* as it was last stored */
    bool has_sent_bans;        /* since this node has started */
    bool is_known;             /* it was met before, or stood in the list of members at our start */
    enum { PEER_NEVER_LINKED, PEER_AWAITED, PEER_MET } meeting; /* see mesh_peer_met() */
    bool is_missed; /* from that list, and may be starting as we are: it is waited for, see peers_meet_step()
                     */
    bool is_bare;   /* while its routes are not here: no local persistent session there has subscribed */

    /* forwards that wait for answers, oldest first */
    uint64_t leave_ms; /* it has left, and has so long for its answers; 0: it has not */
    struct fchunk *waits;
    struct fchunk **waits_end;
    /* answers for it, gathered during the turn */
    struct rpc_run *runs;
    uint32_t runs_n, runs_cap;

    struct hold_batch *holds; /* ids to be announced to it */
    uint64_t told;        /* it has announced all that it holds to the arbiters among the members with this
                             sum; 0: not in this conversation */
    uint32_t wills_round; /* grows when it has told all its wills */
    uint64_t doubted_until_ms; /* its death is not believed before then, see wills.c */
    uint64_t push_pull_ms;
    uint64_t forwarded, received, dropped;
    struct link_traffic traffic_before; /* of earlier peers that had its number */
};

/* A set of routes that no longer counts and is swept out of the table piece by piece. */
struct sweep {
    bool is_on;
    bool is_of_clean; /* only those that no persistent session has: the peer is away, the others count */
    uint32_t at;
};

/* A node of another cluster that was refused. */
struct stranger {
    struct net_addr at; /* as it was dialled; else as advertised */
    struct node_id id;
    struct net_addr addr;
    char name[MEMBER_NAME_MAX];
    struct cluster_tag tag;
    struct partition_key key;
    uint64_t met_ms; /* monotonic; 0: never */
};

struct barrier; /* a SUBACK that waits, see barrier.c */
struct held;
struct release;
struct claim_wait;
struct seed;
struct retaining;
struct wills;

struct mesh {
    struct mesh_conf conf;
    struct node *node;
    struct peers *view; /* what shards see of the peers */
    struct members *members;
    uint64_t now_ms, wall_ms, start_ms;
    uint64_t back_ms;      /* see own_time_back() */
    bool is_date_agreed;   /* by a majority of clocks */
    bool has_settled_peer; /* one has greeted whose machine has not just booted */
    uint32_t shards_n;
    struct mailbag *outbox[NODE_SHARDS_MAX];
    struct peer *peers[PEERS_MAX];
    uint32_t peers_end; /* no peer has ever had this number, or a higher one */
    struct list wires;  /* all */
    struct list dirty;
    struct list rxframes;    /* with entries that the shards have not answered */
    struct rpc_arena *arena; /* of the frame that is being read */
    struct rpc_buf scratch;

    /* routes */
    struct routelog *routelog;
    struct routepage *page;
    struct sweep sweeps[PEER_SLOTS];
    uint64_t slots_used;
    struct list barriers;
    struct list fences;

    uint8_t *route_body;

    /* forwards */
    struct subs subs; /* topic -> shards of this node */
    struct arrivals *building[NODE_SHARDS_MAX];
    uint32_t building_cap[NODE_SHARDS_MAX];
    uint64_t random;

    /* dialling */
    struct seed *seeds;
    uint32_t seeds_n;
    bool had_contact;
    bool awaits_contact; /* it knows of nobody yet, and is counted with those that are missed */

    /* identity */
    uint64_t start;               /* random */
    struct cluster_id cluster_id; /* as it was last stored */
    struct stranger strangers[MESH_STRANGERS_MAX];
    struct mesh_clone_info clone;
    uint64_t clone_met_ms, merging_met_ms;
    uint64_t clone_refused_ms;  /* when a peer has first refused this node as a clone; 0: never */
    bool has_met_original;      /* a node with this id that has run for longer */
    bool is_clone, is_outdated; /* either one lasts until the node stops */
    uint64_t heard_ms;          /* wall clock: when bytes last came over any link */
    struct peer_stores *peer_stores;

    /* client ids */
    struct arbiter *arbiter;
    struct list claims;
    uint64_t announce_ms;               /* when all ids are announced again; 0: not */
    uint32_t members_round;             /* grows when who arbitrates may have changed */
    uint64_t members_sum;               /* names those that live: the arbiter of an id is one of them */
    uint32_t own_walks;                 /* shards of this node that have not announced all since */
    struct list walks;                  /* of them: wait for room on the links */
    uint64_t settle_ms;                 /* claims of ids that nobody has announced wait for them until then */
    struct list early;                  /* such claims of peers */
    uint64_t generations;               /* that links have had */
    struct node_id live[PEERS_MAX + 1]; /* who arbitrates: this node and the peers that live */
    uint32_t live_n;

    struct retaining *retained;
    struct wills *wills;

    /* administrators' calls */
    void (*on_admin)(void *ctx, const char *from, const struct rpc_admin *a);
    void *on_admin_ctx;

    bool is_leaving;
    uint64_t leave_ms;
    uint32_t drain_per_s;
    uint32_t drain_credit; /* thousandths of a client that may be moved */
    uint32_t drain_next;   /* shard that the next one comes from */
    uint64_t drain_begun_ms, drain_ms;
    uint64_t hold_until_ms; /* of mesh_hold(); 0: the node is not held */
    struct draining {
        uint32_t left; /* connections and sessions that are still here; UINT32_MAX: not known */
        bool is_busy;
    } draining[NODE_SHARDS_MAX];
    uint64_t partitions;
    char last_partition[192];
    uint64_t counters[MESH_COUNTERS_N];
    struct hist forwards; /* see mesh_info */
};

#define MESH_COUNT(m, id) ((m)->counters[MC_##id]++)

static inline bool peer_is_live(const struct peer *p)
{
    return p && !p->is_dead;
}
/* Linked, and not dead: it will answer. */
static inline bool peer_is_reachable(const struct peer *p)
{
    return peer_is_live(p) && p->wire != NULL;
}

/* ---- mesh.c --------------------------------------------------------------------------------------- */
void mesh_mail(struct mesh *m, uint32_t shard, const struct mail *mail);
/* drop: as in struct mail. */
void mesh_call(struct mesh *m, uint32_t shard, void (*fn)(struct shard *sh, void *arg),
               void (*drop)(void *arg), void *arg);
uint64_t mesh_random(struct mesh *m);
uint64_t mesh_stamp(struct mesh *m);
void mesh_stamp_see(struct mesh *m, uint64_t stamp);
uint32_t mesh_home(const struct mesh *m, struct bytes client_id);

/* ---- peer.c --------------------------------------------------------------------------------------- */
struct peer *peer_find(struct mesh *m, const struct node_id *id);
/* Finds or makes; NULL: there are PEERS_MAX already. */
struct peer *peer_get(struct mesh *m, const struct node_id *id);
void peer_free(struct mesh *m, struct peer *p);
/* The conversation begins anew: what has no answer is repeated, routes and ids are told from the start. */
void peer_on_reset(struct mesh *m, struct peer *p);
void peer_on_link(struct mesh *m, struct peer *p, struct wire *w, enum link_resume how);
void peer_on_unlink(struct mesh *m, struct peer *p, const char *why);
void peer_on_dead(struct mesh *m, struct peer *p, const char *why);
void peers_work_events(struct mesh *m);
/* Those of which this node knew before it started. */
void peers_recall(struct mesh *m);
/* Those are not waited for any longer than a start takes. */
void peers_meet_step(struct mesh *m);
/* Somebody is there, or nobody is to be expected. */
void peers_contact(struct mesh *m);
void peer_leave_step(struct mesh *m, struct peer *p);
/* Stores what has changed of what this node will want to know when it has started again. */
void peer_note(struct mesh *m, struct peer *p);
/* Numbers and sends a frame; made from the scratch buffer where body is a view. */
void peer_send(struct mesh *m, struct peer *p, enum rpc_op op, struct bytes body);
void peer_mark_dirty(struct mesh *m, struct peer *p);
/* Tells the shards about full and congested links. */
void peer_room_update(struct mesh *m, struct peer *p);
const char *peer_name(const struct peer *p);
/* ---- admin.c -------------------------------------------------------------------------------------- */
bool admin_on_frame(struct mesh *m, const struct peer *p, struct bytes body);
void admin_on_link(struct mesh *m, const struct peer *p);

/* ---- shard_frames.c ------------------------------------------------------------------------------- */

/* The link to p has come up or gone down, or p has died. goes_on: no frame is lost. */
void shard_frames_on_link(struct mesh *m, struct peer *p, bool goes_on);
void shard_frames_step(struct mesh *m, struct peer *p);
void shard_frames_send(struct mesh *m, struct shard_frame *f); /* takes f */
bool shard_frames_on_frame(struct mesh *m, struct peer *p, struct bytes body);

/* ---- wire.c: frames in and out -------------------------------------------------------------------- */
void wire_close(struct wire *w, const char *why);
void wire_tick(struct wire *w);
/* The bits of enum mesh_transfer for this node. */
uint8_t mesh_transfers(const struct mesh *m);
/* One sequenced frame, in dispatch.c. False: malformed. */
bool peer_on_frame(struct mesh *m, struct peer *p, unsigned op, struct bytes body);
void push_pull_send(struct mesh *m, struct peer *p, enum rpc_op op);

/* ---- dial.c --------------------------------------------------------------------------------------- */
void dial_on_self(struct mesh *m, const struct net_addr *a);
/* The call has become a connection, or failed. */
void dial_describe(struct mesh *m, struct mesh_info *out);
void dial_is_over(struct mesh *m, const struct net_addr *a);
void dial_fini(struct mesh *m);
bool dial_has_others(const struct mesh *m);
/* Whether the peer is a member that has not left, and so may be running behind a broken link. */
bool dial_expects(const struct mesh *m, const struct peer *p);

/* ---- routes_sync.c -------------------------------------------------------------------------------- */
void routes_sync_init(struct mesh *m);
void routes_sync_fini(struct mesh *m);
/* Own changes since the last call get their numbers. */
void routes_sync_journal(struct mesh *m);
void routes_sync_send(struct mesh *m, struct peer *p);
void routes_sync_start(struct mesh *m, struct peer *p);
/* Whether local persistent sessions at p may have subscriptions. */
bool routes_sync_has_persistent(const struct mesh *m, const struct peer *p);
/* The peer dies, lives again, or is forgotten. While it is dead, the routes of its local persistent sessions
 * go on counting. */
void routes_sync_away(struct mesh *m, struct peer *p);
void routes_sync_back(struct mesh *m, struct peer *p);
void routes_sync_off(struct mesh *m, struct peer *p);
void routes_sync_step(struct mesh *m); /* sweeps, and forgets what all have */
bool routes_on_frame(struct mesh *m, struct peer *p, unsigned op, struct bytes body);

/* ---- barrier.c ------------------------------------------------------------------------------------ */
/* must: also where SUBACKs wait for nobody. */
void barrier_add(struct mesh *m, uint32_t shard, struct pending *p, uint32_t must);
/* Releases who has waited long enough or for what has come. */
void barriers_step(struct mesh *m);
void barriers_fini(struct mesh *m);
/* The release goes to releases_answer() when every reachable peer has what was sent to it so far, or soon. */
void fence_add(struct mesh *m, struct release *r);
void fences_step(struct mesh *m);
void fences_fini(struct mesh *m);
/* The number that every reachable peer has confirmed. */
uint64_t barrier_acked(const struct mesh *m);

/* ---- forward_tx.c, forward_rx.c ------------------------------------------------------------------- */
void rxframes_drop(struct list *frames);
void forward_send(struct mesh *m, struct fchunk *c);
bool forward_on_results(struct mesh *m, struct peer *p, struct bytes body);
void forward_on_unlink(struct mesh *m, struct peer *p);
/* The peer is dead, or its conversation begins anew: no answer will come. */
void forward_give_up(struct mesh *m, struct peer *p);
/* Counts the messages in the link's ring, which is about to be dropped because the peer is dead. */
void forward_count_dropped(struct mesh *m, const struct peer *p);
void forward_step(struct mesh *m, struct peer *p); /* time limit */
bool forward_on_publishes(struct mesh *m, struct peer *p, struct bytes body);
void forward_on_arrived(struct mesh *m, struct arrivals *a);
void forward_on_arrived_one(struct mesh *m, struct rxframe *rx, uint32_t index, enum reason code);
void forward_results_send(struct mesh *m, struct peer *p);
void forward_drop(struct peer *p); /* the node ends */

/* ---- drain.c -------------------------------------------------------------------------------------- */
void drain_tick(struct mesh *m);
uint64_t drain_left(const struct mesh *m); /* connections and sessions that are still here */

/* ---- ids.c ------------------------------------------------------------------------------------- */
void ids_on_order(struct mesh *m, struct claim_order *o);
bool ids_on_frame(struct mesh *m, struct peer *p, unsigned op, struct bytes body);
void ids_on_reset(struct mesh *m, struct peer *p);
void ids_on_dead(struct mesh *m, struct peer *p);
void ids_step(struct mesh *m);
void ids_fini(struct mesh *m);
const struct node_id *ids_arbiter(const struct mesh *m, struct bytes client_id);
/* As the arbiter: the node says that it holds the id. */
void ids_hold(struct mesh *m, const struct node_id *node, struct bytes client_id, uint64_t stamp);

/* ---- holds.c -------------------------------------------------------------------------------------- */
void ids_on_held(struct mesh *m, struct held *h, bool is_held);
void ids_on_membership(struct mesh *m); /* who arbitrates what has changed */
/* What this node holds is to be announced again. */
void ids_unsettle(struct mesh *m);
void ids_announce(struct mesh *m);
void ids_send(struct mesh *m, struct peer *p); /* announcements that wait */
void holds_free(struct peer *p);
void walks_step(struct mesh *m); /* announcements that wait for room on the links */
void walks_drop(struct mesh *m);

/* ---- retained.c ----------------------------------------------------------------------------------- */
struct retained_change;
void retained_init(struct mesh *m);
void retained_fini(struct mesh *m);
void retained_on_reset(struct mesh *m, struct peer *p);
void retained_on_forgotten(struct mesh *m, struct peer *p);
bool retained_on_frame(struct mesh *m, struct peer *p, unsigned op, struct bytes body);
void retained_tick(struct mesh *m);
/* A shard has changed one: to every peer, with the others of this turn. Takes c, and the shard's
 * pending, which may be NULL: see retained_confirm.h. */
void retained_on_change(struct mesh *m, struct retained_change *c, uint32_t shard, struct pending *pending);
void retained_flush(struct mesh *m);
bool retained_is_urgent(const struct mesh *m);
bool retained_is_idle(const struct mesh *m);
bool retained_has_caught_up(const struct mesh *m); /* see mesh_info */
/* What this node's clients have changed goes to the peers before what is mailed after it. */
void retained_tell(struct mesh *m);
/* The first comparison with a peer is through, or nobody waits for it. */
bool retained_is_complete(const struct mesh *m);

/* ---- wills.c -------------------------------------------------------------------------------------- */
struct will_note;
void wills_init(struct mesh *m);
void wills_fini(struct mesh *m);
void wills_on_note(struct mesh *m, struct will_note *n); /* of a client here, for its keeper */
bool wills_on_frame(struct mesh *m, struct peer *p, struct bytes body);
void wills_on_reset(struct mesh *m, struct peer *p);
void wills_on_told(struct mesh *m, struct peer *p); /* it has told all that it has */
void wills_on_dead(struct mesh *m, struct peer *p);
void wills_on_forgotten(struct mesh *m, struct peer *p);
void wills_step(struct mesh *m);
/* Sends a frame that has only a client id and a stamp. */
void wills_send_stamp(struct mesh *m, struct peer *p, enum rpc_will_what what, struct bytes client_id,
                      uint64_t stamp);

/* ---- will_queries.c ------------------------------------------------------------------------------- */
struct query_mail;
void will_queries_send(struct mesh *m, struct query_mail *q); /* takes q */
void will_queries_on_frame(struct mesh *m, struct peer *p, enum rpc_will_what what, struct bytes client_id,
                           uint64_t stamp);

/* ---- bans.c --------------------------------------------------------------------------------------- */
struct ban_mail;
void bans_on_reset(struct mesh *m, struct peer *p);
bool bans_on_frame(struct mesh *m, struct peer *p, struct bytes body);

/* ---- commands.c ----------------------------------------------------------------------------------- */
void commands_tell(struct mesh *m, struct command_mail *mail); /* takes mail */
void commands_on_reset(struct mesh *m, const struct peer *p);
bool commands_on_frame(struct mesh *m, struct bytes body);
/* From shard 0, for one peer or all. Takes mail. */
void bans_tell(struct mesh *m, struct ban_mail *mail);

/* ---- releases.c ----------------------------------------------------------------------------------- */

/* Has the client id's shard release it. */
void releases_ask(struct mesh *m, const struct rpc_release *r);
void releases_answer(struct mesh *m, struct release *r); /* takes r */
void released_send(struct mesh *m, const struct node_id *to, const struct rpc_released *r);
bool releases_on_frame(struct mesh *m, struct peer *p, struct bytes body);

/* ---- old_frames.c --------------------------------------------------------------------------------- */

bool old_frames_on_mark(struct mesh *m, const struct peer *p, struct bytes body);
void old_frames_on_session(struct mesh *m, const struct peer *p, const struct rpc_released *piece);

#endif
