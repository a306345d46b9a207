/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_PAYLOAD_BUDGET_H
#define COVEY_CORE_PARTITION_PAYLOAD_BUDGET_H

/* Bounds the sum of what a leader has for its tunnels on the heap: here, on a link, and at the edge.
 * Each link has a share for transfers (transfer.h), and a quarter as much for the copies of smaller messages.
 *
 * - While the share is used up, large messages wait, and tunnels take turns with one each. A payload that
 *   has a transfer costs nothing, and each shard may have one transfer of any size.
 * - While the quarter is used up, a tunnel with unread copies waits until its own client has read them.
 * - QoS 0 cannot wait. It may use twice as much, and is dropped beyond that.
 * - Near either limit, edges move the output of stalled clients to disk (edge_spool.h). Until such a client
 *   has read that, it gets messages only while half of the limit is free. */

#include "node/core/partition/message.h"
#include "node/core/partition/tunnel/state.h"

struct node;

enum { PAYLOAD_STALL_MS = 500, PAYLOAD_OVERDUE_MS = 10000 };

/* The slow paths of the two functions below. */
bool tunnel_admits(struct conn *c, struct bytes payload);
bool tunnel_takes_qos0(struct conn *c, struct bytes payload);

static inline bool payload_budget_applies(struct conn *c, uint32_t payload_n)
{
    return c->is_tunnel && (payload_n >= OUTBUF_REF_MIN || tunnel_of(c)->payloads);
}

/* False: conn_on_writable() will follow. */
static inline bool payload_budget_admits(struct conn *c, struct bytes payload)
{
    return !payload_budget_applies(c, payload.n) || tunnel_admits(c, payload);
}

/* For a message that cannot wait. */
static inline bool payload_budget_takes_qos0(struct conn *c, struct bytes payload)
{
    return !payload_budget_applies(c, payload.n) || tunnel_takes_qos0(c, payload);
}

/* Whether the next message of a tunnel's queue may be read from disk. */
bool payload_budget_admits_load(struct conn *c);

void payload_budget_on_credit(struct tunnel *t, uint32_t bytes);
void payload_budget_on_written(struct shard *sh, const struct shard_message *m);
void payload_budget_on_spooled(struct shard *sh, const struct shard_message *m);
void payload_budget_tick(struct shard *sh);

struct payload_budget_figures {
    uint64_t used_bytes, spooled_bytes;
    uint64_t waits;      /* how often a tunnel has begun to wait */
    uint64_t overdue_ms; /* the clock's time when a tunnel had last waited for PAYLOAD_OVERDUE_MS; 0: never */
};
/* Any thread. */
struct payload_budget_figures payload_budget_figures(const struct node *n);

#endif
