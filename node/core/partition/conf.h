/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_CONF_H
#define COVEY_CORE_PARTITION_CONF_H

/* Replicated partitions, as the rest of the node sees them. A hash of the client id names the partition of a
 * persistent session. Each partition is one group of the replicated store, and the node that leads the group
 * runs its sessions in one of its shards. docs/internals/partitions.md has the design.
 *
 * Shards talk to each other in frames (MAIL_FRAME). */

#include <stdint.h>

#include "node/core/partition/key.h"
#include "proto/base/bytes.h"
#include "proto/base/err.h"
#include "proto/rpc/node_id.h"
#include "proto/shard/messages.h"

struct spool_ops;
struct store_batch;

enum {
    /* A larger message fits into the log only in pieces, which release 0.2.0 cannot read. */
    PARTITION_MESSAGE_BYTES_MAX = 15 << 20,
    ROW_KEY_MAX = 490, /* of a row */
    /* New partitions wait so long for a member that is away. It may be restarting with sessions to import. */
    PARTITIONS_RESTART_MS = 60000,
    HANDOVER_NOTICE_MS = 500, /* a leader has so long to finish its work, see handover.h */
    LINK_RESUME_MS = 3000,    /* tunnels and streams outlive a link that is down for a shorter time */
};

/* An edge waits so long for a leader, and a leader for an edge, before it ends the connection. */
enum { TUNNEL_GRACE_MS = 10000 };

/* What a leader knows of damage to its partition's rows, and so what it does with a row that it cannot use.
 */
enum rows_state {
    ROWS_UNCHECKED, /* it resigns, and the replicated store repairs the copy */
    ROWS_WAITING,   /* the repair waits for a member: a damaged queue waits too, and the others are served */
    ROWS_REPAIRED,  /* a row that is missing or incomplete is lost, and is skipped as on a single node */
};

/* Whether the stores of a partition's replicas take more data. */
enum partition_room {
    PARTITION_HAS_ROOM,
    PARTITION_AWAITS_ROOM, /* until an absent replica is back, or another one leads */
    PARTITION_IS_FULL,     /* until something is deleted */
};

/* What the replicated store does for the shards. Called on a shard's thread; no function may block. */
struct replicator {
    void *ctx;
    /* Takes the batch, which is from malloc(). Either partition_on_stored() or partition_close() follows. */
    void (*submit)(void *ctx, const struct leadership *lead, struct store_batch *batch);
    /* The shard has closed the partition. cause OK: it has finished a handover; else its rows could not be
     * read. */
    void (*resign)(void *ctx, const struct leadership *lead, enum err cause);
};

/* Large payloads in tunnels, see tunnel/transfer.h and tunnel/payload_budget.h. */
struct payload_conf {
    uint32_t shared_bytes_min; /* a smaller payload is copied; OUTBUF_REF_MIN or more. 0: all are copied */
    uint32_t piece_bytes;
    uint32_t window_bytes; /* of unacknowledged pieces on a link */
    uint32_t budget_bytes; /* of the node; its links have equal shares */
};
#define PAYLOAD_CONF_DEFAULT ((struct payload_conf){16 << 10, 60 << 10, 4 << 20, 128 << 20})

struct partition_conf {
    uint32_t count;                         /* 0: sessions are not replicated */
    struct partition_key key;               /* the same on all nodes */
    const struct partition_key *key_before; /* when the store was last used; NULL: the same key */

    uint32_t barrier_ms, claim_ms, forward_ms; /* as in struct mesh_conf */
    uint32_t piece_bytes; /* a row of more than four times this is stored in pieces (storage/pieces.h); 0:
                             none is */
    uint32_t
        outbox_memory_bytes; /* of a send queue; stored messages beyond this leave the memory; 0: none does */
    uint64_t takeover_ms;    /* see mirror/takeover.h */
    uint32_t gather_ms;      /* see gather.h */
    uint32_t slice_size;     /* see slices.h; 0: the default */
    uint32_t blob_window_bytes; /* see stream/blob_sender.h; 0: no blob is stored in parts */
    bool takes_clean; /* clean sessions are replicated too, so that tests can send every client through a
                         tunnel */
    struct payload_conf payloads;
    struct spool_ops *spool; /* see tunnel/spool_ops.h; may be NULL */
    const struct replicator *replicator;
};

/* A node's policy for partitions without a leader. The masks have a bit for each partition. */
struct partition_outage {
    uint64_t spills;   /* local sources keep their messages for it on this node's disk */
    uint64_t is_local; /* its clients get local sessions, which are imported later */
    uint64_t
        is_unknown;     /* as spills, but only for messages: nobody can tell this node who subscribes there */
    bool has_no_groups; /* none was ever founded, so none can have a subscriber */
    bool is_alone;      /* has_no_groups, no founding has begun, and the node expects no other member */
    bool is_upgrading;  /* nodes of an older release are members: persistent clients are refused */
    uint32_t disk_wait_ms; /* see peers_disk_wait_ms() */
};

static inline bool partition_outage_eq(const struct partition_outage *a, const struct partition_outage *b)
{
    return a->spills == b->spills && a->is_local == b->is_local && a->is_unknown == b->is_unknown &&
           a->has_no_groups == b->has_no_groups && a->is_alone == b->is_alone &&
           a->is_upgrading == b->is_upgrading && a->disk_wait_ms == b->disk_wait_ms;
}

/* ---- links ---- */

enum peer_link_state { PEER_LINK_DEAD, PEER_LINK_DOWN, PEER_LINK_UP };

/* Names the local sessions of a node, in streams and outboxes. */
static inline uint64_t partition_member(const struct node_id *id)
{
    return be64_get(id->b);
}

struct peer_link {
    uint32_t peer; /* its number, see roam/peers.h */
    enum peer_link_state state;
    uint64_t member;
    uint64_t features;   /* RPC_FEATURE_* bits that both nodes have */
    uint64_t generation; /* grows when frames may be lost; both nodes learn of that */
    bool is_forgotten;   /* the member will never come back */
};

/* Messages between two shards. The carrier drops a frame whose generation is no longer the link's. So of the
 * frames of one generation a prefix arrives, in order. */
struct shard_frame {
    uint32_t peer;       /* the receiver; of a frame that has arrived, the sender */
    uint64_t generation; /* of the link to the receiver */
    uint8_t to;          /* the receiving shard is this number modulo its node's shards */
    uint8_t from;        /* the sending shard */
    uint32_t n;
    uint8_t body[];
};

#endif
