/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PROTO_SHARD_MESSAGES_H
#define COVEY_PROTO_SHARD_MESSAGES_H

/* The messages between shards, of one node or of two. codecs.c has their layouts.
 *
 * To add a message, write its struct and its row in SHARD_MESSAGES here, its codec in codecs.c, and its
 * handler in node/core/partition/dispatch.c. Release 0.2.0 closes a link at an unknown kind, so send a new
 * kind only where peer_link.features allows it. tests/unit/shard/test_messages.c pins the released bytes.
 *
 * A message with a field `to` is a request: only that leadership takes it. A request may be held up on a link
 * while its sender goes on with another leader, and must not reach a later leadership of the same node.
 *
 * The bytes of a decoded message are views of its frame. */

#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "proto/record/grantors.h"
#include "proto/rpc/publish_entry.h"

enum { PARTITIONS_MAX = 64 };

/* One leadership of one partition. */
struct leadership {
    uint32_t partition;
    uint64_t group_id; /* changes when the partition's log is cut by a forced recovery */
    uint64_t epoch;    /* higher than that of all earlier leaderships with this group id */
};

/* A message whose kind and id say everything. */
struct message_empty {
    char unused;
};

/* ---- routes: from a leader to each node. The id is the leader's epoch. ---- */

struct message_routes {
    uint32_t partition;
    uint64_t announcement; /* counts the announcements of a leadership */
    uint64_t group_id;
    uint64_t time_ms;    /* the partition's time */
    struct bytes routes; /* see node/core/partition/announce.h */
};
/* Stands for a large snapshot. It and the messages that follow from it need RPC_FEATURE_SLICES. */
struct message_routes_digest {
    struct message_routes changes; /* since the last announcement, and then the shared routes */
    uint64_t digest;               /* of all routes; 0: the node has to fetch them in any case */
};
struct message_routes_ack {
    uint32_t partition;
    uint64_t announcement;
};

/* The leadership is over, or is about to be, and no successor is known. */
struct message_resigned {
    uint32_t partition;
    uint64_t group_id;
};

/* From each shard to a leader: the shard has acted on the leader's first announcement, or on its notice. See
 * node/core/partition/handover.h. */
struct message_noted {
    uint32_t partition;
    uint64_t shards; /* how many shards of the node answer */
    uint8_t is_resigning;
};

/* From each node to each partition's shard, when their link comes up. */
struct message_clock {
    uint64_t wall_ms;
};

/* ---- streams. The id names the stream. ---- */

struct message_stream_open {
    bool is_for_node; /* the destination is the node's local sessions, and `to` is not sent */
    struct leadership to;
    uint64_t source, source_epoch, incarnation;
};
struct message_publish {
    uint64_t number;
    bool is_fence;   /* the destination commits once before it sends an unstored message again */
    bool is_repeat;  /* QoS 1 that the destination may have had before */
    uint64_t origin; /* as in struct msg */
    uint32_t pick;   /* the member of a shared subscription, see pick_word() */
    struct publish_entry envelope;
    bool has_blob; /* the envelope lacks the payload, which the stream has sent in parts */
    bool has_age;
    union {
        uint64_t delayed_id; /* to a partition: of a delayed message with QoS 2; 0: none */
        uint64_t age_ms;     /* to a node, with has_age: of a message from an outbox */
    };
};
/* All messages up to `number` are safe at the destination. */
struct message_answer {
    uint64_t number;
    uint8_t reason; /* enum reason: the result of message `number` alone */
};
/* The next part of the payload of message `number`. Needs RPC_FEATURE_BLOB_PARTS. */
struct message_blob_part {
    uint64_t number;
    uint64_t hash; /* of the whole payload, see blob_hash() */
    uint32_t payload_n, offset;
    struct bytes part; /* empty: the source gives the blob up */
};
/* The last part is committed. */
struct message_blob_ack {
    uint64_t number;
    bool is_refused; /* it is not, and the message has to come with its payload */
};

/* ---- tunnels: from an edge to a leader. The id names the tunnel. ---- */

struct message_ask {
    struct leadership to;
    struct bytes client_id;
};
struct message_open {
    struct leadership to;
    uint64_t last_connection; /* as the leader has named it */
    struct bytes hello;       /* a Hello of tunnel.proto */
};
struct message_reopen {
    struct leadership to;
    uint64_t passed; /* the highest queue number that the client was sent */
    struct bytes hello;
    struct bytes open_ids;   /* be16 packet ids that the client has not finished */
    struct bytes subscribes; /* SUBSCRIBE packets whose retained messages are not all sent */
};
struct message_packet {
    bool is_replay; /* an earlier tunnel had the packet too */
    uint64_t stamp; /* of a retained message; else 0 */
    struct bytes packet;
};
/* A PUBLISH, SUBSCRIBE or UNSUBSCRIBE that the edge has authorized. */
struct message_judged {
    struct message_packet packet;
    struct bytes verdict; /* see node/core/access/verdicts.h */
};
/* A part of a large PUBLISH. The leader asks for the next one with a credit. No other packet comes between
 * the parts. Needs RPC_FEATURE_BLOB_PARTS. */
struct message_packet_part {
    uint32_t size, offset;        /* of the whole packet, and in it */
    struct message_judged judged; /* its packet has only the bytes of this part */
};

/* The edge has not passed a message on, because the client may not have it. */
struct message_withheld {
    uint64_t packet_id;
    uint64_t rights; /* the version of the client's rights at the edge; 0 unless a history has the message */
};
/* Asks the edge whether it denies the whole filter of a history's reader. */
struct message_reader_check {
    struct message_withheld withheld; /* all 0 if no message has caused the question */
    uint64_t reader;
    struct bytes prefix, filter;
};
struct message_reader_verdict {
    uint64_t packet_id, reader;
    struct bytes denial; /* empty: the reader goes on */
};

/* Of the sender's ACL, to each partition's shard; see node/core/partition/acl_digests.h. */
struct message_acl_digest {
    uint64_t digest;
};

struct message_end {
    uint8_t conn_end;    /* enum conn_end */
    uint64_t drops_will; /* not 0: the edge's ACL denies the will by now */
    uint64_t is_drained; /* not 0: the edge's node is being drained */
};
struct message_credit {
    uint64_t bytes;
};

/* The client's own rights have changed. Needs RPC_FEATURE_RIGHTS. */
struct message_rights {
    struct bytes hello;
};

/* From a plugin at the edge: a message for this client alone, or its new will. */
struct message_injected {
    bool is_will;
    uint64_t will_delay_s;
    struct publish_entry envelope;
};

/* ---- tunnels: from a leader to an edge ---- */

struct message_named {
    bool has_session;
    uint64_t last_connection;
};
/* Ends a tunnel that was to open. The edge checks the CONNECT's password, and opens another one. */
struct message_verify {
    struct bytes verifier; /* node/core/access/verifier.h */
};
struct message_packets {
    bool has_more_retained;
    uint8_t grantors; /* as in struct session */
    uint64_t passed;  /* the highest queue number among the packets so far */
    struct bytes packets;
};
struct message_close {
    uint8_t reason;    /* enum reason of a DISCONNECT that the edge is to send; 0: none */
    uint64_t conn_end; /* enum conn_end */
    struct bytes packets;
};
/* The leader's shard does not have the tunnel. */
struct message_leader_reset {
    bool is_unused; /* the shard has done nothing for the tunnel */
};

/* ---- large payloads for tunnels, see node/core/partition/tunnel/transfer.h. These need
 * RPC_FEATURE_SHARED_PAYLOADS. The id names the transfer, and in the first one the tunnel. ---- */

struct message_shared_publish {
    struct message_packets head; /* one PUBLISH without its payload */
    uint64_t payload;            /* the id of a transfer whose pieces have all been sent */
};
struct message_payload_piece {
    uint32_t size; /* of the whole payload */
    uint32_t offset;
    struct bytes bytes;
};
/* No connection of the edge holds the payload. */
struct message_payload_written {
    bool is_missing; /* the edge does not have it */
    uint64_t refs;   /* how many MESSAGE_SHARED_PUBLISH have named it so far */
};

/* MESSAGE_SPOOL asks an edge to move the output of a tunnel to disk, and MESSAGE_SPOOLED answers it. */

/* ---- imports of local sessions ---- */

struct message_import {
    struct leadership to;
    struct bytes piece; /* an ImportPiece of tunnel.proto */
};
/* The node has no local persistent session left, also on its disk. */
struct message_imports_done {
    struct leadership to;
};
struct message_imported {
    uint8_t result;        /* enum import_result */
    uint64_t announcement; /* the first one with the session's routes */
};
struct message_flush {
    struct leadership lead;
    uint64_t announcement; /* the receiver answers only when it has had this one */
};
struct message_flushed {
    uint32_t partition;
    uint64_t shards; /* how many shards of the node answer */
};

/* ---- mirrors; node/core/partition/mirror/piece.h has the entries ---- */

struct message_mirror {
    struct leadership to;
    uint64_t owner_ms; /* the sender's time */
    struct bytes entries;
};
struct message_mirrored {
    uint8_t result;          /* enum piece_result_code */
    struct bytes tombstones; /* keys of delayed messages that another node has taken over */
};
struct message_release {
    struct leadership to;
    uint64_t owner;
    struct bytes entry;
};

/* ---- between a member of a shared subscription and its backlog, also on a single node ---- */

struct message_join {
    struct leadership to; /* zeros on a single node */
    uint64_t allowed;     /* jobs that the member can take */
    uint8_t qos;
    uint8_t partition; /* as in struct session */
    uint32_t node;
    struct bytes backlog_id, client_id;
    bool is_persistent;
    bool reports_finished; /* it sends JOB_FINISHED; releases up to 0.3.0 do not */
    bool has_old_jobs;     /* its session has unfinished messages from before this join */
    bool lacks_tenant;     /* though client_id has the prefix of tenants */
    bool has_names;        /* the next two follow; release 0.2.0 neither sends nor reads them */
    struct bytes username, mountpoint;
};
enum job_result {
    JOB_DONE = 0,
    JOB_RETURNED = 1, /* the client has not seen the job */
    /* These two need RPC_FEATURE_JOB_RESULTS. */
    JOB_DECLINED =
        2, /* the client may not or cannot get the job. With job 0: a QoS 2 job, which comes back */
    JOB_REJECTED = 3, /* the client has acknowledged the job with an error */
    /* The client has finished the QoS 2 job whose ticket has the number job - 1, or with job 0 its old jobs.
     * Earlier releases ignore this result. */
    JOB_FINISHED = 4,
};
struct message_job_done {
    uint8_t result;   /* enum job_result */
    uint64_t job;     /* 0: only `allowed` is told */
    uint64_t allowed; /* jobs that the member can take, counted since its join */
};
struct message_leave {
    bool finishes_jobs; /* the member takes no more jobs, but finishes those that it has */
    /* With either of these, no job can be the cause. */
    bool is_by_broker; /* the worker has not ended its connection */
    bool is_idle;      /* the worker has no job; some may be on their way to it */
    bool
        is_orderly; /* the worker had jobs, and has sent a normal DISCONNECT; is_idle is set too, for 0.3.0 */
};
struct message_job {
    uint64_t job;
    struct publish_entry envelope;
};

/* ---- to a history and back, also on a single node. The id names the request. These need
 * RPC_FEATURE_HISTORIES, and node/core/history/page.h explains their fields. ---- */

struct message_history_read {
    struct leadership to; /* zeros on a single node */
    struct bytes name, filter;
    uint8_t from_kind, until_kind; /* enum history_from_kind */
    uint64_t from, since_ms, until, every_ms;
    uint32_t limit;
    bool waits, with_expired;
};
struct message_history_delete {
    struct leadership to;
    struct bytes name;
};
/* Answers both. */
struct message_history_page {
    uint8_t result; /* enum history_result */
    uint8_t end;    /* enum history_page_end */
    bool has_gap;
    uint64_t position, since_ms;
    struct bytes messages;
};

/* These three need release 0.5.0. */
struct message_history_erase {
    struct leadership to;
    struct bytes name, filter;
    uint64_t after, until;
    bool only_counts;
};
/* Answers an erasure that has not failed. */
struct message_history_erased {
    uint64_t position, until, messages, bytes;
};
/* From the shard that runs a history to those that run the others. */
struct message_history_size {
    struct bytes name;
    uint64_t bytes;
};

/* X(number on the wire, KIND, name, struct and codec). A released number is never used for anything else. */
#define SHARD_MESSAGES(X)                                    \
    X(1, ROUTES, routes, routes)                             \
    X(2, ROUTE_CHANGES, route_changes, routes)               \
    X(3, ROUTES_ACK, routes_ack, routes_ack)                 \
    X(4, STREAM_OPEN, stream_open, stream_open)              \
    X(5, PUBLISH, publish, publish)                          \
    X(6, ANSWER, answer, answer)                             \
    X(7, STREAM_RESET, stream_reset, empty)                  \
    X(8, ASK, ask, ask)                                      \
    X(9, OPEN, open, open)                                   \
    X(10, DISCARD, discard, open)                            \
    X(11, REOPEN, reopen, reopen)                            \
    X(12, PACKET, packet, packet)                            \
    X(13, END, end, end)                                     \
    X(14, EDGE_CREDIT, edge_credit, credit)                  \
    X(15, EDGE_RESET, edge_reset, empty)                     \
    X(16, NAMED, named, named)                               \
    X(17, DISCARDED, discarded, empty)                       \
    X(18, PACKETS, packets, packets)                         \
    X(19, CLOSE, close, close)                               \
    X(20, LEADER_CREDIT, leader_credit, credit)              \
    X(21, LEADER_RESET, leader_reset, leader_reset)          \
    X(22, IMPORT, import, import)                            \
    X(23, IMPORTS_DONE, imports_done, imports_done)          \
    X(24, IMPORTED, imported, imported)                      \
    X(25, FLUSH, flush, flush)                               \
    X(26, FLUSHED, flushed, flushed)                         \
    X(27, MIRROR, mirror, mirror)                            \
    X(28, MIRRORED, mirrored, mirrored)                      \
    X(29, RELEASE, release, release)                         \
    X(30, JOIN, join, join)                                  \
    X(31, JOB_DONE, job_done, job_done)                      \
    X(32, LEAVE, leave, leave)                               \
    X(33, JOB, job, job)                                     \
    X(34, BACKLOG_RESET, backlog_reset, empty)               \
    X(35, JUDGED, judged, judged)                            \
    X(36, WITHHELD, withheld, withheld)                      \
    X(37, ACL_DIGEST, acl_digest, acl_digest)                \
    X(38, RESIGNED, resigned, resigned)                      \
    X(39, CLOCK, clock, clock)                               \
    X(40, JOB_QOS0, job_qos0, job)                           \
    X(41, RESIGNING, resigning, resigned)                    \
    X(42, NOTED, noted, noted)                               \
    X(43, SYNC, sync, empty)                                 \
    X(44, SYNCED, synced, empty)                             \
    X(45, INJECTED, injected, injected)                      \
    X(46, RIGHTS, rights, rights)                            \
    X(47, ROUTES_DIGEST, routes_digest, routes_digest)       \
    X(48, ROUTES_FETCH, routes_fetch, routes_ack)            \
    X(49, ROUTES_PAGE, routes_page, routes)                  \
    X(50, ROUTES_END, routes_end, routes)                    \
    X(51, HISTORY_READ, history_read, history_read)          \
    X(52, HISTORY_DELETE, history_delete, history_delete)    \
    X(53, HISTORY_PAGE, history_page, history_page)          \
    X(54, VERIFY, verify, verify)                            \
    X(55, SHARED_PUBLISH, shared_publish, shared_publish)    \
    X(56, PAYLOAD_PIECE, payload_piece, payload_piece)       \
    X(57, PAYLOAD_CREDIT, payload_credit, credit)            \
    X(58, PAYLOAD_WRITTEN, payload_written, payload_written) \
    X(59, PAYLOAD_DROP, payload_drop, empty)                 \
    X(60, SPOOL, spool, empty)                               \
    X(61, BLOB_PART, blob_part, blob_part)                   \
    X(62, BLOB_ACK, blob_ack, blob_ack)                      \
    X(63, PACKET_PART, packet_part, packet_part)             \
    X(64, SPOOLED, spooled, empty)                           \
    X(70, HISTORY_ERASE, history_erase, history_erase)       \
    X(71, HISTORY_ERASED, history_erased, history_erased)    \
    X(72, HISTORY_SIZE, history_size, history_size)          \
    X(73, READER_CHECK, reader_check, reader_check)          \
    X(74, READER_VERDICT, reader_verdict, reader_verdict)

enum message_kind {
#define X(number, KIND, name, type) MESSAGE_##KIND = (number),
    SHARD_MESSAGES(X)
#undef X
        MESSAGE_KINDS
};

/* A message that has arrived. Kinds with the same struct may be read by either name. */
struct shard_message {
    enum message_kind kind;
    uint8_t peer, from; /* set by the receiver: the link, and the sender's shard */
    uint64_t id;        /* never 0 */
    struct bytes encoded;
    union {
#define X(number, KIND, name, type) struct message_##type name;
        SHARD_MESSAGES(X)
#undef X
    };
};
/* The struct of the kind with this name. */
#define MESSAGE_TYPE(name) typeof(((struct shard_message *)0)->name)

/* Each kind has a function, such as message_open_put, that appends a message to a frame, and returns its end.
 * If the last field has a length but no pointer, the caller writes those bytes before that end. */
struct buffer;
#define X(number, KIND, name, type) \
    uint8_t *message_##name##_put(struct buffer *frame, uint64_t id, const struct message_##type *m);
SHARD_MESSAGES(X)
#undef X

/* Takes the kind, id and bytes of a frame's next message. False: no whole message follows. */
bool message_take(struct cursor *frame, struct shard_message *m);
/* Fills the struct of its kind. False: the kind is unknown, or the message is malformed. */
MUST_USE bool message_decode(struct shard_message *m);
/* Whether a frame's body is a sequence of whole messages. */
bool shard_frame_is_whole(struct bytes body);

#endif
