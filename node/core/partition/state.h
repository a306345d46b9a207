/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STATE_H
#define COVEY_CORE_PARTITION_STATE_H

/* What a shard keeps for replicated partitions: those that it leads, what it knows of all, and its ends of
 * tunnels and streams. */

#include "node/core/conn.h"
#include "node/core/partition/conf.h"
#include "node/core/roam/peers.h"
#include "node/core/session/state.h"
#include "node/kit/ptrtab.h"
#include "node/kit/uidset.h"
#include "node/route/subs.h"
#include "proto/base/check.h"
#include "proto/base/buffer.h"

struct line;
struct importer;
struct listener_copy;
struct mark;
struct mirror;
struct pidset;

/* A link is named by the peer's number. The node itself has the one behind them, which is always up. */
enum { LINK_SELF = PEERS_MAX, LINKS };

/* An edge waits so long for a leader, and a leader for an edge, before it ends the connection. */
enum { TUNNEL_GRACE_MS = 10000 };

/* Bytes that either end of a tunnel may send before the other one has given credit for them. */
enum { TUNNEL_WINDOW_BYTES = 256 << 10, TUNNEL_CREDIT_BYTES = TUNNEL_WINDOW_BYTES / 4 };

/* One end of a tunnel or a stream. Both ends have the same id, which is new with each attempt to open it. */
struct endpoint {
    struct list link;
    uint64_t id; /* 0: closed, and in no table */
    uint32_t hash;
    uint8_t peer; /* the link to the other end */
    uint8_t to;   /* the other end's shard, as in struct shard_frame */
};

struct endpoints {
    struct ptrtab by_id;
    struct list all;
};

/* A destination of streams: a partition, or the local sessions of the node behind a link. */
enum { DESTINATION_NODE = PARTITIONS_MAX, DESTINATIONS = DESTINATION_NODE + LINKS };

/* Where streams begin: a partition, or the local sessions of a shard. */
struct source {
    struct shard *shard;
    struct partition *partition; /* NULL: local */
    uint64_t number;             /* the last one given to a message or, in a partition, to a session */
    uint64_t incarnation;        /* numbers of different incarnations have nothing to do with each other */
    uint64_t stored;             /* of a local one: its outbox records up to this number are committed */
    uint64_t bytes;              /* of the messages in its lines */
    uint64_t tunnels;            /* that the partition has had, see stream_in.h */
    struct line *lines[DESTINATIONS];
};

/* What a destination remembers of its sources, see stream_in.h. */
struct marks {
    struct mark **v;
    uint32_t n, cap;
    bool is_dirty;
    bool is_raised; /* the next batch raises a mark, and so has to store all messages below that mark */
};

/* Which delayed messages a partition has had, see receipts.h. */
struct receipts {
    struct uidset unstored; /* those that the rows may lack; the windows of the sources bound their number */
    uint64_t batch;         /* the last one with a receipt */
    uint64_t sweep_ms;      /* the old ones are not deleted before this */
    uint64_t swept;         /* the last one that this sweep has looked at */
};

/* The routes of a partition on their way to the nodes, see announce.h. */
struct announcer {
    uint64_t sealed, stored; /* the numbers of the last announcements in a batch, and in a commit */
    struct buffer changes, snapshot;
    struct {
        uint8_t state;
        uint64_t acked;
    } of[LINKS];
    bool wants_snapshot;
    struct list barriers;
};

struct partition {
    struct shard *shard;
    struct leadership lead;
    uint64_t opened_ms; /* when this leadership began */
    struct store *rows;
    struct store_reader *reader;
    struct routes *routes; /* of its own sessions alone */
    struct subs subs;
    struct persist persist;
    struct source source;
    struct marks marks;
    struct receipts receipts;
    struct announcer announcer;
    uint64_t batches_sealed, batches_stored;
    uint64_t queued_bytes; /* about what messages add to the next batch */
    uint64_t looked_ms,
        look_ms;          /* the last and the next look at what gathers, see gather.h; 0: none is due */
    struct list held;     /* messages of streams that wait for the batch after it */
    uint64_t time_offset; /* added to this node's own time, it gives the partition's; see clock.h */
    struct {
        bool is_first;    /* the partition is new, and takes no CONNECT before the nodes have imported */
        bool done[LINKS]; /* the node has said that it has no more sessions */
        uint64_t batch;   /* the last one with a piece */
        uint64_t fence;   /* no piece is taken until this batch is committed */
    } imports;            /* see import_in.h */
    struct {
        uint64_t owner;   /* whose copies are being taken over; 0: nobody's */
        uint64_t look_ms; /* the next look for copies of lost owners */
    } takeover;           /* see mirror/takeover.h */
    enum err failure; /* not OK: the rows could not be read; it says nothing more, and closes with the turn */
    bool has_room;
    bool is_room_awaited; /* a tunnel has a message that waits for room */
    bool must_commit;     /* the next batch is submitted even if it changes nothing */
};

enum edge_state { EDGE_ASKING, EDGE_DISCARDING, EDGE_OPENING, EDGE_OPEN };

/* The client's end of a tunnel, see edge.h. */
struct edge {
    struct endpoint end;
    struct list wait_link; /* in edges_waiting: it has a deadline or no tunnel */
    struct shard *shard;
    struct conn *conn;  /* NULL: it has ended */
    struct bytes hello; /* owned */
    struct bytes id;    /* the client's; owned */
    uint8_t *connect;   /* the body of the CONNECT, until the CONNACK */
    uint32_t connect_n;
    uint64_t stamp;           /* of the claim, for a local session */
    uint64_t deadline_ms;     /* of the CONNACK, or of the wait for a leader; 0: none */
    uint64_t passed;          /* the highest queue number that the client has been sent */
    struct pidset *open;      /* packet ids of those that it has not finished */
    struct list kept;         /* the client's packets without an answer, oldest first */
    struct buffer subscribes; /* answered SUBSCRIBE packets whose retained messages are not through */
    uint64_t kept_bytes;
    int64_t credit;    /* bytes that may be sent to the leader */
    uint32_t consumed; /* bytes from the leader for which it has no credit yet */
    uint32_t pings;    /* that the leader has yet to answer */
    bool has_relayed;  /* a packet, since the last of them */
    uint8_t partition;
    uint8_t state;    /* enum edge_state */
    uint8_t conn_end; /* enum conn_end, once conn is NULL */
};

/* The leader's end of a tunnel: a connection without a socket. */
struct tunnel {
    struct conn conn;
    struct endpoint end;
    struct partition *partition;
    struct listener_copy *listener;
    struct list input;  /* packets that wait while reading is paused */
    uint64_t stamp;     /* of the retained message that is being read */
    int64_t credit;     /* bytes that may be sent */
    uint32_t consumed;  /* bytes that were read, and for which the edge has no credit yet */
    uint8_t close_code; /* enum reason for a DISCONNECT that the edge is to make; 0: none */
    bool is_replay;     /* the packet that is being read may have been read by an earlier leader */
    uint8_t conn_end;   /* enum conn_end: the connection ends so behind `input` */
    bool has_dropped;   /* a message that waited for room was dropped at the end of the connection */
    bool is_closing;    /* the end waits for its commit */
    bool told_retained; /* the edge believes that retained messages are under way */
};

struct leader {
    struct leadership lead; /* epoch 0: none has been heard of */
    uint64_t announced;     /* the last announcement; known to the partition's shard only */
    uint8_t peer;
};

/* A node's estimate of a partition's time, see clock.h. */
struct partition_clock {
    uint64_t group_id, epoch; /* of the leader that has said it */
    int64_t offset, stored;
};

struct partitions {
    struct partition *led[PARTITIONS_MAX];
    struct leader leaders[PARTITIONS_MAX];
    struct partition_clock clocks[PARTITIONS_MAX];
    struct peer_link links[LINKS];
    uint64_t linked_ms[LINKS]; /* of one that is not up: when it last was */
    uint64_t all_linked_ms;    /* since when all members have had a link; 0: not looked at yet */
    struct source local;       /* for what is not published by a replicated session */
    struct marks marks;        /* of this node as a destination */
    uint64_t *forgotten;       /* members, since this node has started */
    uint32_t forgotten_n, forgotten_cap;
    struct partition_outage outage;
    struct importer *importer;
    struct list interims;    /* copies whose deletion is not known to be committed, see mirror/interim.h */
    struct mirror *mirror;   /* of shard 0 only */
    bool has_local_sessions; /* there may be persistent ones that the importer does not know */
    struct list flushes;     /* that this shard has yet to answer, see flush.h */
    struct endpoints lines, inlets, edges, tunnels;
    struct list inlets_due;    /* with answers to send */
    struct list edges_waiting; /* for a CONNACK, or for a leader */
    struct list listeners;     /* struct listener_copy */
    /* A node that has started could send a message to a partition whose routes it does not know, but could
     * not pick a member of a shared subscription there. So tunnels wait with their messages. Other clients
     * are not read at first, and get errors later. */
    bool awaits_routes, holds_tunnels;
    uint64_t was_local; /* partitions that outage.is_local has had: no client waits for their routes */
};

static inline struct tunnel *tunnel_of(struct conn *c)
{
    return container_of(c, struct tunnel, conn);
}

/* Whether an earlier leader may have acted on the packet that is being read. */
static inline bool conn_is_replaying(struct conn *c)
{
    return c->is_tunnel && tunnel_of(c)->is_replay;
}

/* One message may be for thousands of queues, so a batch could grow much faster than its input. */
static inline bool partition_is_full(const struct partition *p)
{
    return p->queued_bytes > 4 << 20;
}

/* Names the local source of a node's shard in its streams. That of a partition has the partition's number. */
static inline uint64_t source_of_shard(uint64_t member, uint32_t shard)
{
    return (member & ~(uint64_t)UINT8_MAX) | shard | 1ull << 63;
}

/* NULL: the shard does not have this leadership. */
static inline struct partition *partition_led(const struct partitions *all, const struct leadership *lead)
{
    struct partition *p = all->led[lead->partition];
    return p && p->lead.group_id == lead->group_id && p->lead.epoch == lead->epoch ? p : NULL;
}

/* When the other end of a tunnel over this link is given up, if it is not heard of again. */
static inline uint64_t tunnel_grace_end(const struct partitions *all, uint32_t peer, uint64_t now_ms)
{
    return (all->links[peer].state == PEER_LINK_UP ? now_ms : all->linked_ms[peer]) + TUNNEL_GRACE_MS;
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
        bits |= (uint64_t)(all->leaders[i].lead.epoch && all->leaders[i].peer == LINK_SELF) << i;
    return bits;
}

#endif
