/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/conn_unacked.h"

#include "node/core/conn.h"
#include "node/core/partition/tunnel/state.h"

uint64_t conn_unacked_bytes(const struct conn *c, uint32_t packet_bytes)
{
    if (c->state != CONN_EDGE)
        return c->ackq ? (uint64_t)c->ackq->n * packet_bytes : 0;
    const struct edge *e = c->extra->edge;
    if (e->kept_bytes)
        return e->kept_bytes;
    return e->credit <= 0 ? packet_bytes : 0; /* only credit answers QoS 0 */
}
