/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/nodes/node_control.h"

#include "node/admin/nodes/stop_permit.h"
#include "node/core/partition/status.h"

#include <stdlib.h>

enum { PROBED_MS = 60000 /* a load balancer asks /readyz more often than this */ };

static const char *mesh_ask(const struct admin_env *env, void (*fn)(struct mesh *m, void *arg), void *arg)
{
    const struct cluster_view_ops *view = env->conf.cluster;
    if (!view)
        return "This node is not part of a cluster.";
    return view->ask(view->ctx, fn, arg) == OK ? NULL : "The node is stopping.";
}

/* ---- drain ---- */

static void drain_call(struct mesh *m, void *arg)
{
    struct node_drain *d = arg;
    d->delay_ms = mesh_drain(m, d->rate, d->delay_ms);
}

const char *node_drain_set(struct admin_env *env, struct node_drain *d)
{
    if (env->conf.replication)
        env->conf.replication->give_copies(env->conf.replication->ctx, d->gives_copies);
    d->delay_ms = env->probed_ms && mono_ms() < env->probed_ms + PROBED_MS ? env->conf.drain_delay_ms : 0;
    stop_permit_on_drain(env, d->rate);
    return mesh_ask(env, drain_call, d);
}

bool node_has_successor(const struct mesh_info *info)
{
    for (uint32_t i = 0; i < info->peers_n; i++)
        if (info->peers[i].is_linked && !info->peers[i].member.is_draining)
            return true;
    return false;
}

enum node_drain_state node_drain_state(const struct admin_env *env)
{
    struct mesh_info info;
    enum node_drain_state state = NODE_SERVING;
    if (cluster_view_info(env->conf.cluster, &info) && info.is_draining)
        state = node_has_successor(&info) ? NODE_DRAINING : NODE_DRAINING_LAST;
    free(info.peers);
    return state;
}

/* ---- forget ---- */

struct forgetting {
    const char *who;
    uint32_t found;
    bool is_self;
    enum err e;
};

static void forget_call(struct mesh *m, void *arg)
{
    struct forgetting *f = arg;
    struct mesh_info info = {0};
    struct node_id id;
    char text[NODE_ID_TEXT_N];
    mesh_info(m, &info);
    f->is_self = strcmp(info.self.name, f->who) == 0;
    for (uint32_t i = 0; i < info.peers_n; i++) {
        const struct member *other = &info.peers[i].member;
        if (node_id_is_zero(&other->id) ||
            (strcmp(other->name, f->who) != 0 && strcmp(node_id_text(text, &other->id), f->who) != 0))
            continue;
        id = other->id;
        f->found++;
    }
    free(info.peers);
    f->e = f->found == 1 ? mesh_forget(m, &id) : ERR_NOTFOUND;
}

const char *node_forget(struct admin_env *env, const char *who, bool *is_unknown)
{
    struct forgetting f = {.who = who};
    const char *fault = mesh_ask(env, forget_call, &f);
    *is_unknown = false;
    if (fault || f.e == OK)
        return fault;
    if (f.found > 1)
        return "Several nodes have this name: give the id that \"cluster status --verbose\" shows.";
    if (f.found == 0 && f.is_self)
        return "That is this node: it can leave.";
    *is_unknown = f.e != ERR_EXISTS;
    return *is_unknown ? "Not Found." : "The node is alive: stop it first, or let it leave.";
}
