/* SPDX-License-Identifier: Apache-2.0 */
/* How a command asks the cluster thread. */
#include "node/admin/command.h"

#include "node/mesh/mesh.h"

#include <stdlib.h>
#include <string.h>

bool cluster_ask(struct call *c, void (*fn)(struct mesh *m, void *arg), void *arg)
{
    const struct cluster_view_ops *view = c->env->conf.cluster;
    if (!view)
        call_fail(c, "This node is not part of a cluster.");
    else if (view->ask(view->ctx, fn, arg) != OK)
        call_fail(c, "The node is stopping.");
    else
        return true;
    return false;
}

static void info_call(struct mesh *m, void *arg)
{
    mesh_info(m, arg);
}

static int peer_cmp(const void *a, const void *b)
{
    const struct member *m = &((const struct mesh_peer_info *)a)->member;
    const struct member *n = &((const struct mesh_peer_info *)b)->member;
    int by_name = strcmp(m->name, n->name);
    return by_name ? by_name : node_id_cmp(&m->id, &n->id);
}

bool cluster_info(struct call *c, struct mesh_info *out)
{
    uint32_t n = 0;
    *out = (struct mesh_info){0};
    if (!cluster_ask(c, info_call, out))
        return false;
    for (uint32_t i = 0; i < out->peers_n; i++)
        if (!node_id_is_zero(&out->peers[i].member.id))
            out->peers[n++] = out->peers[i];
    out->peers_n = n;
    if (n)
        qsort(out->peers, n, sizeof *out->peers, peer_cmp);
    return true;
}
