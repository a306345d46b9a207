/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"
#include "node/core/clock/own_time.h"
#include "node/mesh/clocks.h"
#include "node/mesh/identity.h"

#include "proto/base/mem.h"

/* What this node believes, for whoever asks. */

static void peer_info(const struct mesh *m, const struct peer *p, struct mesh_peer_info *out)
{
    const struct member *mb = members_find(m->members, &p->id);
    if (mb)
        out->member = *mb;
    out->is_linked = p->wire != NULL;
    out->is_replaced =
        mb && !p->wire && member_is_replaced(m->members, &mb->id, &mb->addr, bytes_str(mb->name));
    out->linked_since_ms = own_time_shown(m->node, p->link_ms);
    memcpy(out->link_why, p->link_why, sizeof out->link_why);
    out->clock_error_ms = mesh_clock_error_ms(m, p);
    out->version = p->version;
    out->features = p->features;
    out->transfers = p->transfers_heard;
    out->awaits_bans = (p->features & RPC_FEATURE_BANS) && !p->has_sent_bans;
    out->routes = p->take.count;
    out->routes_complete = p->take.is_complete;
    out->routes_acked = p->feed.acked;
    out->ring_bytes = p->link.ring_bytes;
    const struct link_traffic traffic = link_traffic_of(m->node, p->number);
    out->forwarded = p->forwarded + traffic.sent - p->traffic_before.sent;
    out->received = p->received + traffic.received - p->traffic_before.received;
    out->resent = p->link.resent;
    out->owed = peers_get(&m->view->owed_n[p->number]);
    out->owed_bytes = peers_get(&m->view->owed_bytes[p->number]);
}

uint8_t mesh_transfers(const struct mesh *m)
{
    return (uint8_t)((peers_get(&m->view->shards_importing) ? MESH_IMPORTS_SESSIONS : 0) |
                     (retained_is_complete(m) ? 0 : MESH_FETCHES_RETAINED));
}

void mesh_info(struct mesh *m, struct mesh_info *out)
{
    *out = (struct mesh_info){.self = *members_self(m->members),
                              .is_ready = mesh_is_ready(m),
                              .retained_complete = retained_is_complete(m),
                              .retained_caught_up = retained_has_caught_up(m),
                              .transfers = mesh_transfers(m),
                              .is_draining = m->drain_per_s > 0,
                              .is_held = m->hold_until_ms != 0,
                              .drain_left = drain_left(m),
                              .route_seq = routelog_seq(m->routelog),
                              .routes = routelog_count(m->routelog),
                              .ids_arbitrated = arbiter_count(m->arbiter),
                              .health = members_health(m->members),
                              .seeds_n = m->seeds_n,
                              .partitions = m->partitions,
                              .merges = mesh_counter(m, MC_MERGES)};
    out->clock_error_ms = own_time_machine_ahead(m->node) - own_time_ahead(m->node);
    dial_describe(m, out);
    identity_info(m, out);
    hist_read(&out->forwards, &m->forwards);
    memcpy(out->last_partition, m->last_partition, sizeof out->last_partition);
    out->peers = mem_zalloc(sizeof *out->peers * PEERS_MAX);
    for (uint32_t i = 0; i < m->peers_end; i++)
        if (m->peers[i])
            peer_info(m, m->peers[i], &out->peers[out->peers_n++]);
}
