/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/conn_unacked.h"

#include "node/core/conn.h"
#include "node/core/partition/tunnel/state.h"

uint64_t conn_unacked_bytes(const struct conn *c, uint32_t packet_bytes)
{
    if (c->state != CONN_EDGE)
        return c->ackq ? (uint64_t)c->ackq->n * packet_bytes : 0;
    const struct edge *e = c->extra->edge;
    /* Only credit answers QoS 0, and the leader gives none for less than TUNNEL_CREDIT_BYTES. */
    const int64_t uncredited = e->end.id ? TUNNEL_WINDOW_BYTES - TUNNEL_CREDIT_BYTES - (int64_t)e->credit : 0;
    return uncredited > (int64_t)e->kept_bytes ? (uint64_t)uncredited : e->kept_bytes;
}
