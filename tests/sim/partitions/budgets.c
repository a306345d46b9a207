/* SPDX-License-Identifier: Apache-2.0 */
/* The budgets of transfers (node/core/partition/tunnel/transfer.h) hold, and all bytes come back. */
#include <inttypes.h>

#include "node/core/partition/tunnel/transfer.h"
#include "node/core/partition/tunnel/tunnel_out.h"
#include "node/core/shard_i.h"
#include "tests/sim/partitions/sim.h"

/* The share of a link changes with the number of live nodes, and is the whole budget at most. */
static void link_check(const struct node *n, uint32_t peer)
{
    const struct payload_conf *conf = &n->conf.partitions.payloads;
    uint64_t bytes = 0, queued_bytes = 0, largest = 0;
    for (uint32_t i = 0; i < n->conf.shards; i++) {
        const struct transfers *all = n->shards[i]->partitions->transfers;
        list_each (l, &all->all.all) {
            const struct transfer *x = container_of(l, struct transfer, end.link);
            const uint64_t size = x->end.peer == peer ? x->msg->payload_n : 0;
            bytes += size;
            queued_bytes += x->has_qos ? size : 0;
            largest = size > largest ? size : largest;
        }
    }
    if (bytes != transfers_bytes(n->shards[0], peer))
        finding("the transfers of a link have %" PRIu64 " bytes, and its budget counts others", bytes);
    if (queued_bytes > conf->budget_bytes + n->conf.shards * largest)
        finding("the transfers of a link have %" PRIu64 " bytes, beyond its budget", queued_bytes);
}

static void copies_check(const struct node *n, uint32_t peer)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < n->conf.shards; i++) {
        list_each (l, &n->shards[i]->conns) {
            struct conn *c = container_of(l, struct conn, all_link);
            if (c->is_tunnel && tunnel_of(c)->end.peer == peer && tunnel_of(c)->payloads)
                bytes += tunnel_of(c)->payloads->charged_bytes;
        }
    }
    if (bytes != n->copied_bytes[peer])
        finding("the tunnels of a link have %" PRIu64 " bytes of copies, and its budget counts others",
                bytes);
}

void budgets_step(void)
{
    const struct world *w = run.world;
    for (const struct world_node *n = w->nodes; n < w->nodes + w->nodes_n; n++)
        for (uint32_t peer = 0; n->node && n->node->shards[0]->partitions && peer < LINKS; peer++) {
            if (n->node->transfer_bytes[peer])
                link_check(n->node, peer);
            if (n->node->copied_bytes[peer])
                copies_check(n->node, peer);
        }
}

static bool shard_has_payloads(const struct partitions *all)
{
    for (uint32_t peer = 0; peer < LINKS; peer++)
        if (all->transfers->links[peer].bytes || all->transfers->links[peer].unacked_bytes)
            return true;
    return !list_is_empty(&all->cached.all);
}

bool budgets_are_free(void)
{
    const struct world *w = run.world;
    for (const struct world_node *n = w->nodes; n < w->nodes + w->nodes_n; n++)
        for (uint32_t i = 0; n->node && i < n->shards; i++)
            if (n->node->shards[i]->partitions && shard_has_payloads(n->node->shards[i]->partitions))
                return false;
    return true;
}
