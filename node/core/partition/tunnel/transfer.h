/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_TRANSFER_H
#define COVEY_CORE_PARTITION_TRANSFER_H

/* A transfer brings a large payload from a leader's shard into the cache of an edge's shard (edge_cache.h),
 * once for all tunnels between the two. It goes in pieces. The transfers of a link take turns within one
 * window, so that other frames pass them.
 *
 * The leader alone ends a transfer: when no tunnel is about to refer to it, and the edge has reported all
 * references as written. Until then its bytes count against the link's budget. */

#include "node/core/partition/message.h"

struct transfer {
    struct endpoint end; /* closed: the edge has lost the payload, and only `refs` keep the transfer */
    struct list link;    /* in its link's `sending` or `idle`, or in neither */
    struct list refs;    /* struct transfer_ref */
    struct msg *msg;
    uint64_t used_ms;
    uint64_t refs_sent, refs_written;
    uint32_t sent_bytes;
    uint32_t hash;
    bool has_qos; /* its first delivery has QoS 1 or 2, and so has needed room in the budget */
};

/* A reference that is yet to be sent. Its connection becomes dirty when the last piece has gone. */
struct transfer_ref {
    struct list link;
    struct transfer *transfer;
    struct conn *conn;
};

/* A shard's transfers over one link. */
struct transfer_link {
    struct list sending, idle;   /* `idle` has the oldest first */
    struct list waiting, unread; /* tunnels, see payload_budget.h */
    uint64_t bytes, unacked_bytes;
};

struct transfers {
    struct endpoints all;
    struct ptrtab by_content;
    struct transfer_link links[LINKS];
};

void transfers_init(struct shard *sh);
void transfers_fini(struct shard *sh);
void transfers_on_break(struct shard *sh, uint32_t peer);
void transfers_on_credit(struct shard *sh, const struct shard_message *m);
void transfers_on_written(struct shard *sh, const struct shard_message *m);
/* Ends the idle transfers that are old, or whose bytes are needed. */
void transfers_trim(struct shard *sh, uint32_t peer);

/* The bytes of all shards' transfers over a link, and the link's share of the node's budget. */
uint64_t transfers_bytes(const struct shard *sh, uint32_t peer);
uint64_t transfers_budget(const struct shard *sh);
/* How many bytes of pieces a shard may have unacknowledged on a link. */
uint64_t transfers_window(const struct shard *sh);

/* Tunnels that could share a transfer of this payload get the same hash. */
uint32_t transfer_hash(const struct shard *sh, const struct endpoint *tunnel, struct bytes payload);
/* The transfer of this payload to the other end of a tunnel, or NULL. */
struct transfer *transfer_find(struct shard *sh, const struct endpoint *tunnel, struct bytes payload);
/* Refers to the transfer of m's payload, which is made if there is none. ref->conn is set. */
void transfer_ref_init(struct transfer_ref *ref, const struct endpoint *tunnel, struct msg *m, unsigned qos);
void transfer_ref_fini(struct transfer_ref *ref);
/* Has the pieces sent. True: none is left. is_urgent: they do not wait for the window. */
bool transfer_send(struct shard *sh, struct transfer *x, bool is_urgent);

#endif
