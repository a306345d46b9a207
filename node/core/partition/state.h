/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STATE_H
#define COVEY_CORE_PARTITION_STATE_H

/* What a shard keeps for replicated partitions: those that it leads, what it knows of all, and its ends of
 * tunnels and streams. */

#include "node/core/conn.h"
#include "node/core/partition/conf.h"
#include "node/core/partition/stream/state.h"
#include "node/core/partition/traffic.h"
#include "node/core/roam/peers.h"
#include "node/core/session/state.h"
#include "node/kit/ptrtab.h"
#include "node/kit/uidset.h"
#include "node/route/subs.h"
#include "proto/base/check.h"
#include "proto/base/buffer.h"
#include "proto/rpc/version.h"
#include "storage/store.h"

struct importer;
struct mirror;
struct partition_load;
struct transfers;

/* The routes of a partition on their way to the nodes, see announce.h. */
struct announcer {
    uint64_t sealed, stored; /* the numbers of the last announcements in a batch, and in a commit */
    uint64_t changed;        /* the number of the last one that had changes, or all routes for a node */
    uint64_t timed_out;      /* the number of the last announcement that counted as a timeout */
    struct buffer changes, snapshot;
    struct buffer with_digest; /* the routes in MESSAGE_ROUTES_DIGEST */
    uint64_t digest;
    struct {
        uint8_t state;
        uint32_t page_at; /* the route id at which its next page begins */
        uint64_t acked;
        uint64_t digest_number; /* of the announcement that was its digest */
    } of[LINKS];
    bool is_wanted; /* a node waits for its snapshot, or for the end of its pages */
    struct list barriers;
};

/* How far a node is in replacing its routes of a partition, see route_sync.h. */
struct route_sync {
    enum { SYNC_IDLE, SYNC_RESETTING, SYNC_CONFIRMING, SYNC_SWEEPING } stage;
    uint32_t at;            /* the route id at which resetting or sweeping goes on */
    struct leadership lead; /* whose pages the node fetches; epoch 0: nobody's */
    uint64_t digest_number; /* of that leader's announcement */
    uint8_t peer;
};

/* What a node owes to the leader of a partition, see route_ack.h. */
struct route_acks {
    struct route_ack {
        struct endpoint to; /* id 0: none */
        uint64_t generation, announcement;
    } next;
    bool is_waiting; /* an earlier one waits for other shards */
};

/* The messages that a partition delivers in slices, see broadcast.h. */
enum { BROADCASTS_MAX = 32 };
struct broadcasts {
    struct list all; /* oldest first */
    uint32_t n, stored_n;
    uint32_t ordinal; /* of the newest one */
    bool awaits_seal; /* the next batch has a slice already */
};

/* The beginning and the end of a leadership, see handover.h. */
struct handover {
    enum { HANDOVER_OPENING, HANDOVER_SERVING, HANDOVER_RESIGNING, HANDOVER_DRAINING } stage;
    uint64_t until_ms;      /* of HANDOVER_OPENING; 0: the leader has announced nothing yet */
    bool has_notice;        /* HANDOVER_RESIGNING follows HANDOVER_OPENING at once */
    bool is_awaited[LINKS]; /* a shard of that node has yet to send MESSAGE_NOTED */
    uint8_t noted[LINKS];   /* the shards that have sent it */
};

struct partition {
    struct shard *shard;
    struct leadership lead;
    uint64_t opened_ms;   /* when this leadership began */
    uint64_t reopened_ms; /* when an edge last reopened a tunnel; 0: none has */
    struct store *rows;
    enum rows_state rows_state;
    struct store_reader *reader;
    struct routes *routes; /* of its own sessions alone */
    struct subs subs;
    struct persist persist;
    struct source source;
    struct high_water_marks marks;
    struct receipts receipts;
    struct announcer announcer;
    struct handover handover;
    struct broadcasts broadcasts;
    struct partition_load *load; /* NULL: it is not being loaded */
    uint32_t close_at;           /* while it closes: the next one of the shard's session_slots */
    struct list tunnels[LINKS];  /* by the link to their edge */
    struct list tunnels_broken;  /* that are yet to be dropped */
    struct list tunnels_busy;    /* all that have a packet to read or to answer, and some others */
    struct list asks;            /* see tunnel/ask.h */
    uint64_t batches_sealed, batches_stored;
    uint64_t expiry_batch; /* the batch that deletes the last session that has expired */
    uint32_t changes_told; /* persist.changes, as peers.partition_changes has counted it */
    uint64_t queued_bytes; /* about what messages add to the next batch */
    uint32_t batch_bytes;  /* see partition_open() */
    uint64_t last_check_ms,
        next_check_ms;      /* the last and the next look at what gathers, see gather.h; 0: none is due */
    struct list held;       /* messages of streams that wait for the batch after it */
    struct list qos0_waits; /* connections, see session/qos0_wait.h */
    uint64_t time_offset;   /* added to this node's own time, it gives the partition's; see clock.h */
    struct {
        bool is_first;    /* the partition is new, and takes no CONNECT before the nodes have imported */
        bool done[LINKS]; /* the node has said that it has no more sessions */
        uint64_t batch;   /* the last one with a piece */
        uint64_t fence;   /* no piece is taken until this batch is committed */
    } imports;            /* see import_in.h */
    struct {
        uint64_t owner;         /* whose copies are being taken over; 0: nobody's */
        uint64_t next_check_ms; /* the next look for copies of lost owners */
    } takeover;                 /* see mirror/takeover.h */
    struct {
        uint32_t sealed,
            stored; /* shard_link_changes() at the submit of the last batch, and of the last stored one */
        bool is_awaited;
    } lead_check;     /* see lead_check.h */
    enum err failure; /* not OK: the rows could not be read; it says nothing more, and closes with the turn */
    bool has_room, is_full; /* see enum partition_room */
    bool is_room_awaited;   /* a tunnel has a message that waits for room */
    bool has_no_pieces;     /* its rows are known to have none, see storage/pieces.h */
    bool must_commit;       /* the next batch is submitted even if it changes nothing */
};

struct leader {
    struct leadership lead;   /* epoch 0: none has been heard of */
    uint64_t announced;       /* the last announcement; known to the partition's shard only */
    uint64_t paused_until_ms; /* not 0: the leader has given notice, and edges read nothing for it */
    uint8_t peer;
    bool has_resigned;
};

/* A node's estimate of a partition's time, see clock.h. */
struct partition_clock {
    uint64_t group_id, epoch; /* of the leader that has said it */
    int64_t offset, stored;
};

/* A shard's edges of one partition, see tunnel/edge_set.h. */
struct edge_set {
    struct list visited, unvisited; /* by the sweep; each edge is in one of them */
    struct list queue;              /* edges that wait to reopen their tunnels */
    uint64_t deadline_ms;           /* none but an urgent edge has an earlier one; 0: none has any */
    uint64_t patience_ms;           /* until then the queue counts as moving */
    uint32_t leader_changes;
    int32_t reopening;     /* edges in the window */
    bool checks_deadlines; /* the sweep does */
    bool owes_note;        /* see edges_note() */
};

/* See import/pause.h. */
struct import_pause {
    uint8_t qos_bits; /* bit n: messages with QoS n wait */
    bool is_over;
    uint64_t until_ms;
    struct pending **waiting;
    uint32_t waiting_n, waiting_cap;
};

struct partitions {
    struct partition *led[PARTITIONS_MAX];
    /* These serve nobody. A partition loads no session until its predecessor has finished closing. */
    struct partition *loading[PARTITIONS_MAX], *closing[PARTITIONS_MAX];
    struct slices {
        uint64_t due; /* partitions, a bit each */
        uint32_t last;
        bool is_called;
    } slices; /* see slices.h */
    struct route_sync route_syncs[PARTITIONS_MAX];
    struct route_acks route_acks[PARTITIONS_MAX];
    struct edge_set edge_sets[PARTITIONS_MAX];
    struct leader leaders[PARTITIONS_MAX];
    struct partition_clock clocks[PARTITIONS_MAX];
    struct peer_link links[LINKS];
    uint64_t linked_ms[LINKS]; /* of one that is not up: when it last was */
    uint64_t all_linked_ms;    /* since when all members have had a link; 0: not looked at yet */
    struct peer_acl {
        uint64_t told, heard; /* 0: none */
        uint64_t features;    /* of the link by which `heard` came */
        uint64_t repeat_ms;   /* when the digest is repeated, if the configurations differ */
    } acl_digests[LINKS];
    struct own_acl {
        uint64_t config;     /* a part of the digest; 0: not looked at yet */
        uint64_t settled_ms; /* when the last change of it has had time to reach all nodes */
    } own_acl;
    struct {
        int64_t ahead_ms; /* of this node's clock */
        bool is_known;
    } skews[LINKS];
    struct link_traffic traffic[LINKS];
    /* While a link was down, leaders may have announced routes that this node lacks. Messages go to these
     * partitions whatever their routes say, as long as they have no leader that could announce them again. */
    uint64_t stale;
    uint64_t relinked_ms;
    struct source local;           /* for what is not published by a replicated session */
    struct high_water_marks marks; /* of this node as a destination */
    uint64_t *forgotten;           /* members, since this node has started */
    uint32_t forgotten_n, forgotten_cap;
    struct partition_outage outage;
    struct importer *importer;
    struct import_pause import_pause;
    struct list interims;    /* copies whose deletion is not known to be committed, see mirror/interim.h */
    struct mirror *mirror;   /* of shard 0 only */
    bool has_local_sessions; /* there may be persistent ones that the importer does not know */
    struct list flushes;     /* that this shard has yet to answer, see flush.h */
    struct endpoints send_queues, receivers, edges, tunnels;
    struct transfers *transfers;
    struct endpoints cached; /* see tunnel/edge_cache.h */
    struct list cached_in_use;
    struct edge_spool *spool;  /* NULL until it is needed */
    struct list receivers_due; /* with answers to send */
    struct list edges_waiting; /* the urgent ones, see tunnel/edge_set.h */
    struct list listeners;     /* struct listener_copy */
    /* A node that has started could send a message to a partition whose routes it does not know, but could
     * not pick a member of a shared subscription there. So tunnels wait with their messages. Other clients
     * wait with their CONNECT at first, and get errors later. */
    bool awaits_routes, holds_tunnels;
    struct shared_filters *shared_filters;
    uint64_t started_ms; /* the shard's first turn */
    uint64_t was_local;  /* partitions that outage.is_local has had: no client waits for their routes */
};

/* One message may be for thousands of queues, so a batch could grow much faster than its input. */
static inline bool partition_is_full(const struct partition *p)
{
    return p->queued_bytes + p->persist.ops.n > p->batch_bytes;
}

/* Whether the partition goes on without a row that it cannot use. It never skips one that the store has
 * failed to read in this snapshot, because another copy may have that row. */
static inline bool partition_may_skip(const struct partition *p, const struct store_reader *reader)
{
    return p->rows_state == ROWS_REPAIRED && !store_read_has_failed(reader);
}

enum { REOPEN_PAUSE_MS = 1000 };

/* Whether edges may have more tunnels in their queues (tunnel/edge_set.h), so that no client counts as lost.
 */
static inline bool partition_is_reopening(const struct partition *p, uint64_t now_ms)
{
    return p->reopened_ms && now_ms < p->reopened_ms + REOPEN_PAUSE_MS;
}

/* The largest message that partitions can store now. */
static inline size_t partitions_message_bytes_max(const struct peers *peers)
{
    return peers_has_old(peers) ? PARTITION_MESSAGE_BYTES_MAX : STORE_VALUE_MAX;
}

/* A leader that drains takes its last messages in any case. */
static inline bool partition_has_many_broadcasts(const struct partition *p)
{
    return p->broadcasts.n >= BROADCASTS_MAX && p->handover.stage != HANDOVER_DRAINING;
}

/* Whether new messages wait, in streams and in tunnels. */
static inline bool partition_holds_messages(const struct partition *p)
{
    return partition_is_full(p) || p->handover.stage == HANDOVER_OPENING || partition_has_many_broadcasts(p);
}

/* Whether the link is up, and its node is of 0.3.0 or later. */
static inline bool link_has_verdicts(const struct partitions *all, uint32_t peer)
{
    return all->links[peer].state == PEER_LINK_UP && all->links[peer].features & RPC_FEATURE_VERDICTS;
}

/* Both leaderships must be of the same partition. */
static inline bool leadership_eq(const struct leadership *a, const struct leadership *b)
{
    return a->group_id == b->group_id && a->epoch == b->epoch;
}

/* NULL: the shard does not have this leadership. */
static inline struct partition *partition_led(const struct partitions *all, const struct leadership *lead)
{
    struct partition *p = all->led[lead->partition];
    return p && leadership_eq(&p->lead, lead) ? p : NULL;
}

/* The partitions that may have a subscriber of anything, because their routes are not known. */
static inline uint64_t partitions_unknown(const struct partitions *all, const struct peers *peers)
{
    return all->outage.has_no_groups ? 0 : peers_get(&peers->partitions_unknown);
}

/* The partitions that this node leads, a bit each, as far as a shard has heard. all may be NULL. */
static inline uint64_t partitions_led_here(const struct partitions *all)
{
    uint64_t bits = 0;
    for (uint32_t i = 0; all && i < PARTITIONS_MAX; i++)
        bits |= (uint64_t)(all->leaders[i].lead.epoch && all->leaders[i].peer == LINK_SELF &&
                           !all->leaders[i].has_resigned)
                << i;
    return bits;
}

#endif
