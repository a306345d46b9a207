/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/tunnel_unread.h"

#include "node/core/partition/tunnel/transfer.h"
#include "node/core/partition/tunnel/tunnel_out.h"
#include "node/core/shard_i.h"

struct transfer_link *budget_link_of(const struct tunnel *t)
{
    return &t->conn.shard->partitions->transfers->links[t->end.peer];
}

/* An edge of 0.4.0 or older gives its credit late, and has no spool. */
static bool tunnel_has_budget(const struct tunnel *t)
{
    return tunnel_shares(t, UINT32_MAX);
}

uint64_t tunnel_copied_bytes(const struct tunnel *t)
{
    const int64_t bytes = tunnel_unread_bytes(t) - (int64_t)t->payloads->exempt_bytes;
    return bytes > 0 ? (uint64_t)bytes : 0;
}

static void tunnel_charge_set(struct tunnel *t, uint64_t bytes)
{
    if (bytes != t->payloads->charged_bytes)
        __atomic_add_fetch(&t->conn.shard->node->copied_bytes[t->end.peer],
                           bytes - t->payloads->charged_bytes, __ATOMIC_RELAXED);
    t->payloads->charged_bytes = bytes;
}

void tunnel_unread_note(struct tunnel *t)
{
    t->payloads->unread_ms = t->conn.shard->now_ms;
    list_del(&t->payloads->unread_link);
    list_push(&budget_link_of(t)->unread, &t->payloads->unread_link);
}

/* The charge is rounded down, because the edge may have written the rest without giving credit. */
void tunnel_unread_charge(struct tunnel *t)
{
    if (!tunnel_has_budget(t))
        return;
    const struct tunnel_payloads *own = tunnel_payloads_get(t);
    tunnel_charge_set(t, tunnel_copied_bytes(t) / EDGE_CREDIT_BYTES * EDGE_CREDIT_BYTES);
    if (list_is_empty(&own->unread_link) && !own->is_stalled && tunnel_unread_bytes(t) >= EDGE_CREDIT_BYTES)
        tunnel_unread_note(t);
}

void tunnel_unread_forget(struct tunnel *t)
{
    tunnel_charge_set(t, 0);
    list_del(&t->payloads->wait_link);
    list_del(&t->payloads->unread_link);
}
