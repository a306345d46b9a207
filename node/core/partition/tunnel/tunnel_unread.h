/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_TUNNEL_UNREAD_H
#define COVEY_CORE_PARTITION_TUNNEL_UNREAD_H

/* Counts the output that the clients of tunnels have not read, for the budget (payload_budget.h). */

#include "node/core/partition/tunnel/state.h"

/* The output that the edge has not reported as written. */
static inline int64_t tunnel_unread_bytes(const struct tunnel *tunnel)
{
    return TUNNEL_WINDOW_BYTES - tunnel->credit + (int64_t)outbuf_bytes(&tunnel->conn.out);
}

/* Those of them that are neither shared nor spooled. */
uint64_t tunnel_copied_bytes(const struct tunnel *t);

struct transfer_link *budget_link_of(const struct tunnel *t);
/* Makes the tunnel the newest of its link's `unread`. */
void tunnel_unread_note(struct tunnel *t);
/* Counts the tunnel's output, which has changed. */
void tunnel_unread_charge(struct tunnel *t);
void tunnel_unread_forget(struct tunnel *t);

#endif
