/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_TUNNEL_STATE_H
#define COVEY_CORE_PARTITION_TUNNEL_STATE_H

/* The two ends of a tunnel. */

#include "node/core/conn.h"
#include "node/core/partition/state.h"

struct listener_copy;
struct pidset;
struct tunnel_payloads;

/* Bytes that either end of a tunnel may send before the other one has given credit for them. */
enum { TUNNEL_WINDOW_BYTES = 256 << 10, TUNNEL_CREDIT_BYTES = TUNNEL_WINDOW_BYTES / 4 };
/* An edge gives credit as soon as it has written so much, because the leader's budget counts the rest. */
enum { EDGE_CREDIT_BYTES = 8 << 10 };

enum { CONNACK_WAIT_MS = 5000 /* for which an edge waits for the leader */ };

enum edge_state { EDGE_ASKING, EDGE_DISCARDING, EDGE_OPENING, EDGE_OPEN, EDGE_CLOSED };

/* The client's end of a tunnel, see edge.h. */
struct edge {
    struct endpoint end;
    struct list wait_link; /* in edges_waiting, or in the queue of its edge_set */
    struct list set_link;  /* in that set's visited or unvisited */
    uint64_t generation;   /* of the link, when the tunnel was opened */
    struct shard *shard;
    struct conn *conn;     /* NULL: it has ended */
    struct bytes hello;    /* owned */
    struct session *proxy; /* has the client's id; the connection's session from the CONNACK on */
    uint64_t connection;   /* its id, as in the Hello */
    uint64_t replaced;     /* if was_opened: the connection that the session had before */
    uint8_t *connect;      /* the body of the CONNECT, until the CONNACK */
    uint32_t connect_n;
    uint32_t leader_changes;  /* of its edge_set, when the tunnel was opened */
    uint64_t stamp;           /* of the claim, for a local session */
    uint64_t arrived_ms;      /* when the CONNECT came */
    uint64_t deadline_ms;     /* of the CONNACK, or of the wait for a leader; 0: none */
    uint64_t full_ms;         /* since when the client is not read */
    uint64_t passed;          /* the highest queue number that the client has been sent */
    struct pidset *open;      /* packet ids of those that it has not finished */
    struct list kept;         /* the client's packets without an answer, oldest first */
    struct buffer subscribes; /* answered SUBSCRIBE packets whose retained messages are not through */
    uint64_t kept_bytes;
    int64_t credit;       /* bytes that may be sent to the leader */
    uint32_t consumed;    /* bytes from the leader for which it has no credit yet */
    uint32_t pings;       /* that the leader has yet to answer */
    uint16_t withheld_id; /* the packet id of the last message of a history that it has withheld; 0: none */
    bool has_relayed;     /* a packet, since the last of them */
    bool decides;         /* the leader of the last tunnel takes verdicts */
    bool is_reopening;    /* it has a place in the window */
    bool had_old_leader;  /* one that stores no replays has served `subscribes` */
    bool drops_will;
    bool has_disconnect; /* the client has sent one */
    bool has_prefix;     /* see client_id_is_reservable() */
    bool needs_attrs;    /* see listener_needs_attrs() */
    bool was_opened;     /* a leader may have acted on the CONNECT */
    uint8_t partition;
    uint8_t state;    /* enum edge_state */
    uint8_t conn_end; /* enum conn_end, once conn is NULL */
};

/* The leader's end of a tunnel: a connection without a socket. */
struct tunnel {
    struct conn conn;
    struct endpoint end;
    struct partition *partition;
    struct list link;      /* in the partition's tunnels or tunnels_broken */
    struct list busy_link; /* in its tunnels_busy */
    uint64_t generation;   /* of the link to the edge */
    struct listener_copy *listener;
    struct tunnel_payloads *payloads; /* may be NULL */
    struct list input;                /* packets that wait while reading is paused */
    const struct bytes *verdict;      /* on the packet that is being read; NULL: the edge has made none */
    uint64_t edge;                    /* as in struct gate_ident */
    uint64_t stamp;                   /* of the retained message that is being read */
    int64_t credit;                   /* bytes that may be sent */
    uint32_t consumed;                /* bytes that were read, and for which the edge has no credit yet */
    uint32_t syncs;                   /* MESSAGE_SYNC that the edge has yet to answer, see ask.h */
    uint8_t close_code;               /* enum reason for a DISCONNECT that the edge is to make; 0: none */
    bool is_replay;       /* the packet that is being read may have been read by an earlier leader */
    uint8_t conn_end;     /* enum conn_end: the connection ends so behind `input` */
    bool is_will_granted; /* as the edge says */
    bool has_dropped;     /* a message that waited for room was dropped at the end of the connection */
    bool is_closing;      /* the end waits for its commit */
    bool has_sent;        /* a message with packets, or with none */
    bool told_retained;   /* the edge believes that retained messages are under way */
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

/* The edge's verdict on the packet that is being read; NULL: this node decides. */
static inline const struct bytes *conn_verdict(struct conn *c)
{
    return c->is_tunnel ? tunnel_of(c)->verdict : NULL;
}

/* When the other end of a tunnel over this link is given up, if it is not heard of again. */
static inline uint64_t tunnel_grace_end(const struct partitions *all, uint32_t peer, uint64_t now_ms)
{
    return (all->links[peer].state == PEER_LINK_UP ? now_ms : all->linked_ms[peer]) + TUNNEL_GRACE_MS;
}

#endif
