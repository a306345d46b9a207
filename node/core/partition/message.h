/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_MESSAGE_H
#define COVEY_CORE_PARTITION_MESSAGE_H

/* The messages in frames between shards, and the tables of the endpoints that they are for.
 *
 *     u8 kind | u8 code | be64 id | be64 number | be32 length | body
 *
 * A *request* is the first message of a stream or a tunnel. Its body begins with the leadership that it is
 * for: u8 partition | be64 group id | be64 epoch. No other leadership takes it. A request may be held up on a
 * link while its sender goes on with another leader, and must not reach a later leadership of the same node.
 */

#include "node/core/partition/state.h"

enum message_kind {
    /* From a leader to each node (announce.h). code: the partition; id: the epoch; number: the
       announcement's. */
    MESSAGE_ROUTES = 1,    /* be64 group id, be64 the partition's time, all routes */
    MESSAGE_ROUTE_CHANGES, /* the same with the routes that have changed */
    MESSAGE_ROUTES_ACK,    /* the answer to either */

    /* From a source to a destination (stream_out.h). id: the stream's. */
    MESSAGE_STREAM_OPEN, /* code: 1 if it is for the local sessions, and else a request; number: the source's
                            epoch; be64 source, be64 incarnation */
    MESSAGE_PUBLISH,     /* number: the message's; code: PUBLISH_* bits; be64 origin, be32 pick, an entry of
                            publish_entry.h, and be64 the id of a delayed message that has one */
    /* And back (stream_in.h). */
    MESSAGE_ANSWER,       /* all up to the number are safe; code: a failure of this last one */
    MESSAGE_STREAM_RESET, /* the destination does not have the stream */

    /* From an edge to a leader (edge.h). id: the tunnel's. The first four are requests. */
    MESSAGE_ASK,     /* the client id */
    MESSAGE_OPEN,    /* number: the last connection, as MESSAGE_NAMED had it; a Hello of tunnel.proto */
    MESSAGE_DISCARD, /* the same */
    MESSAGE_REOPEN,  /* number: the highest queue number passed on; be32 length, a Hello, be32 count, be16 ids
                        of the open ones, SUBSCRIBE packets whose retained messages are not through */
    MESSAGE_PACKET,  /* one packet; code: 1 if an earlier tunnel had it too; number: its stamp if retained */
    MESSAGE_END,     /* code: enum conn_end */
    MESSAGE_EDGE_CREDIT, /* number: bytes */
    MESSAGE_EDGE_RESET,  /* the edge does not have the tunnel */
    /* And back (tunnel.h). */
    MESSAGE_NAMED,     /* code: 1 if there is a session; number: its last connection */
    MESSAGE_DISCARDED, /* the session's end is committed */
    MESSAGE_PACKETS, /* number: the highest queue number passed on; code: 1 while retained messages follow */
    MESSAGE_CLOSE,   /* the last packets; number: enum conn_end; code: as tunnel.close_code */
    MESSAGE_LEADER_CREDIT, /* number: bytes */
    MESSAGE_LEADER_RESET,  /* the shard does not have the tunnel; code: 1 if it did nothing for it */

    /* From a node with local sessions to a leader (import_out.h); both are requests. */
    MESSAGE_IMPORT,       /* an ImportPiece of tunnel.proto */
    MESSAGE_IMPORTS_DONE, /* the node has no local persistent session left, also on its disk */
    /* And back (import_in.h). */
    MESSAGE_IMPORTED, /* code: enum import_result; number: an announcement that has the session's routes */
    /* From that node to each node, and back from each of its shards (flush.h). */
    MESSAGE_FLUSH,   /* code: the partition; number: the announcement; be64 group id, be64 epoch */
    MESSAGE_FLUSHED, /* code: the partition; number: how many shards answer */

    /* From a node to the leader of its mirror, and back (mirror/piece.h). */
    MESSAGE_MIRROR,   /* a request */
    MESSAGE_MIRRORED, /* code: enum piece_result_code */
    MESSAGE_RELEASE,  /* a request to the leader of any partition, see mirror/interim.h */

    /* From a member of a shared subscription to its backlog (backlog/member.h), also on a single node. */
    MESSAGE_JOIN, /* in a cluster a request; number: jobs that it has room for; u8 QoS, u8 partition + 1, be32
                     node, be16 length, the backlog's id, be16 length, the client id */
    MESSAGE_JOB_DONE, /* code: enum job_result; number: the job, or 0; be64 jobs so far that it has had room
                         for */
    MESSAGE_LEAVE,    /* code: 1 if it takes no more jobs, but finishes those that it has */
    /* And back (backlog/lease.h). */
    MESSAGE_JOB,           /* number: the job; an entry of publish_entry.h */
    MESSAGE_BACKLOG_RESET, /* the backlog does not have the member */
    MESSAGE_KINDS,
};

enum job_result { JOB_DONE, JOB_RETURNED /* its client has not seen it */ };

enum { PUBLISH_IS_FENCE = 1, PUBLISH_IS_REPEAT = 2 /* see DELIVER_REPEAT */ };

struct shard_message {
    enum message_kind kind;
    uint8_t code;
    uint64_t id;
    uint64_t number;
    uint8_t *body; /* of one that has arrived: in the frame, which may be changed */
    uint32_t n;
    uint8_t peer, from; /* of one that has arrived: its link and the sender's shard */
};

static inline struct bytes message_body(const struct shard_message *m)
{
    return bytes_of(m->body, m->n);
}

/* Makes room for n more bytes at the end of b, and returns it. */
uint8_t *buffer_add(struct rpc_buf *b, size_t n);

/* Adds a message with a body of m->n bytes to this turn's frame. Returns where the body is to be written,
 * before the next message is added. m->body is not used. */
uint8_t *message_add(struct shard *sh, uint32_t peer, uint32_t to, const struct shard_message *m);
/* Sends a message without a body to the endpoint that has sent `asked`. */
void message_reply(struct shard *sh, const struct shard_message *asked, enum message_kind kind, uint8_t code,
                   uint64_t number);
/* Takes the next message of a frame. False: there is no whole one. */
bool message_take(struct cursor *c, struct shard_message *m);
/* Mails the frames of this turn. */
void frames_post(struct shard *sh);

void endpoints_init(struct endpoints *all);
void endpoints_fini(struct endpoints *all);
/* Opens e towards the leader of a partition, or towards a node, with a new id. */
void endpoint_connect(struct shard *sh, struct endpoints *all, struct endpoint *e, uint32_t peer,
                      uint32_t to);
/* Opens e as the other end of the endpoint that has sent m. */
void endpoint_accept(struct endpoints *all, struct endpoint *e, const struct shard_message *m);
void endpoint_close(struct endpoints *all, struct endpoint *e); /* harmless if it is closed */
/* The endpoint that m is for, or NULL. */
struct endpoint *endpoint_find(const struct endpoints *all, const struct shard_message *m);
/* As message_add(), to the other end. */
uint8_t *endpoint_send(struct shard *sh, const struct endpoint *e, enum message_kind kind, uint8_t code,
                       uint64_t number, size_t n);

/* As endpoint_send(), for a request to the known leader of a partition. */
uint8_t *request_send(struct shard *sh, const struct endpoint *e, uint32_t partition, enum message_kind kind,
                      uint64_t number, size_t n);
/* The partition that a request is for, and the rest of its body. NULL: this shard does not have that
 * leadership. */
struct partition *request_take(const struct shard *sh, const struct shard_message *m, struct bytes *rest);

/* Whether a client id that a request names belongs to the partition. */
bool partition_has_id(const struct partition *p, struct bytes client_id);

/* Whether each node that lives has its flag set. Until patience_ms, no member may be dead either. */
bool links_have_all(const struct shard *sh, const bool flags[LINKS], uint64_t patience_ms);

/* The link by which the leader of a partition is reached now; LINKS: there is none. */
uint32_t leader_link(const struct shard *sh, uint32_t partition);

#endif
