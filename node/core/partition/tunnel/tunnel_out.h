/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_TUNNEL_OUT_H
#define COVEY_CORE_PARTITION_TUNNEL_OUT_H

/* Moves a tunnel's output into frames. A large payload is replaced by a reference to its transfer
 * (transfer.h). The output waits at that PUBLISH until the last piece has gone, so the edge never waits. */

#include "node/core/partition/tunnel/state.h"

/* A tunnel has this state while it has much output that is unread, or waits for the budget. */
struct tunnel_payloads {
    struct tunnel *tunnel;
    struct list publishes; /* with a reference, in the order of the output */
    uint64_t listed_bytes; /* of the output, up to the end of the last of them */
    /* The rest is for payload_budget.h. */
    struct list wait_link, unread_link; /* in the lists of its transfer_link, which have the oldest first */
    uint64_t waiting_ms, unread_ms;     /* since when it is in them */
    uint64_t exempt_bytes;              /* of the unread output: shared payloads, and what is spooled */
    uint64_t charged_bytes;             /* its part of node.copied_bytes */
    uint64_t spooling_bytes;            /* copies that the edge was asked to spool */
    uint32_t awaited_hash;              /* transfer_hash() of the payload that waits for a turn */
    bool has_turn, awaits_credit;
    bool is_stalled; /* the edge was asked so, and has given no credit since */
};

struct tunnel_payloads *tunnel_payloads_get(struct tunnel *t);
void tunnel_payloads_free(struct tunnel *t);

/* A broken tunnel passes no packets while it waits to be dropped. */
bool tunnel_is_broken(const struct tunnel *t);

/* Whether a payload of this size goes as a reference. */
bool tunnel_shares(const struct tunnel *t, uint32_t payload_n);
/* The output now ends with a PUBLISH of packet_n bytes, which has such a payload. */
void tunnel_share(struct tunnel *t, struct msg *m, uint32_t packet_n, unsigned qos);

/* Whether the sent message with this number of the queue still waits for a transfer, and not for its client.
 */
bool tunnel_delays(const struct tunnel *t, uint64_t seq);

/* Sends the output. False: its rest waits for a transfer, which will make the connection dirty. */
bool tunnel_out_send(struct tunnel *t);
/* Sends the last output, and MESSAGE_CLOSE. */
void tunnel_out_close(struct tunnel *t);

#endif
