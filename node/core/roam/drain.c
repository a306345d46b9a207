/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/drain.h"

#include "node/core/conn.h"
#include "node/core/partition/message.h"
#include "node/core/partition/mirror/mirror.h"
#include "node/core/partition/state.h"
#include "node/core/shard_i.h"

#include <stdlib.h>

static uint32_t edges_count(const struct shard *sh)
{
    return sh->partitions ? sh->partitions->edges.by_id.n : 0;
}

/* Messages for other nodes, delayed messages or requests that would be lost with this node. */
static bool has_only_copies(const struct shard *sh)
{
    return sh->partitions && (sh->partitions->local.bytes || mirror_is_behind(sh));
}

/* A will that waits for a partition's next leader comes late, and its notice closes the client's new
 * connection (notice.h). */
static bool is_handed_over(const struct shard *sh)
{
    for (uint32_t i = 0; sh->partitions && i < PARTITIONS_MAX; i++) {
        const uint32_t link = leader_link(sh, i);
        if (sh->partitions->leaders[i].lead.epoch && (link == LINK_SELF || link == LINKS))
            return false;
    }
    return true;
}

/* Returns the connection if it is that of a client of this node, and else NULL. */
static struct conn *client_at(struct list *link)
{
    struct conn *c = container_of(link, struct conn, all_link);
    return c->is_tunnel || (c->state != CONN_OPEN && c->state != CONN_EDGE) ? NULL : c;
}

/* Returns whether it has found a client. */
static bool conns_move(struct shard *sh, const struct drain_step *d)
{
    uint32_t n = 0;
    list_each_safe (l, &sh->conns) {
        struct conn *c = client_at(l);
        if (!c)
            continue;
        if (n++ == d->clients)
            break;
        COUNT(sh, CLIENT_MOVED);
        conn_redirect(c, "This node is being drained", d->reference);
    }
    return n > 0;
}

void drain_step(struct shard *sh, void *arg)
{
    struct drain_step *d = arg;
    if (d->awaits_handover && !is_handed_over(sh))
        d->clients = 0;
    const bool had_clients = conns_move(sh, d);
    d->left = (peers_is_held(&sh->node->peers) ? had_clients : sh->sessions.n) + edges_count(sh) +
              has_only_copies(sh);
    shard_mesh_call(sh, d->done, free, d);
}

uint32_t clients_shed(struct shard *sh, uint32_t most, const char *reference)
{
    uint32_t n = 0;
    list_each_safe (l, &sh->conns) {
        struct conn *c = client_at(l);
        if (n == most)
            break;
        if (!c || c->settings->is_internal)
            continue;
        n++;
        COUNT(sh, CLIENT_MOVED);
        conn_redirect(c, "This node has more than its share of the clients", reference);
    }
    return n;
}

void client_conns_each(struct shard *sh, void (*fn)(void *ctx, const struct conn *c), void *ctx)
{
    list_each (l, &sh->conns)
        if (client_at(l))
            fn(ctx, client_at(l));
}

void listener_clients_close(struct shard *sh, const struct settings *listener)
{
    list_each_safe (l, &sh->conns) {
        struct conn *c = client_at(l);
        if (c && c->settings == listener)
            conn_close(c, RC_ADMINISTRATIVE_ACTION, "The listener was removed", CONN_END_KICKED);
    }
}
