/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/drain.h"

#include "node/core/conn.h"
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

/* Returns whether it has found a client. */
static bool conns_move(struct shard *sh, const struct drain_step *d)
{
    uint32_t n = 0;
    list_each_safe (l, &sh->conns) {
        struct conn *c = container_of(l, struct conn, all_link);
        if (c->is_tunnel || (c->state != CONN_OPEN && c->state != CONN_EDGE))
            continue;
        if (n++ == d->clients)
            break;
        COUNT(sh, CLIENT_MOVED);
        conn_redirect(c, d->reference);
    }
    return n > 0;
}

void drain_step(struct shard *sh, void *arg)
{
    struct drain_step *d = arg;
    const bool had_clients = conns_move(sh, d);
    d->left = (peers_is_held(&sh->node->peers) ? had_clients : sh->sessions.n) + edges_count(sh) +
              has_only_copies(sh);
    shard_mesh_call(sh, d->done, free, d);
}
