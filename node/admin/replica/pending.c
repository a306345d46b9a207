/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/pending.h"

#include "node/admin/api_parts.h"
#include "node/admin/kit/cluster_view.h"
#include "node/mesh/mesh.h"
#include "proto/base/mem.h"

#include <stdlib.h>

static enum tables_peer_state peer_state(const struct admin_env *env, const struct mesh_peer_info *p)
{
    if (!p->is_linked)
        return TABLES_PEER_SILENT;
    return env->api ? replica_peer_state(env->api->replica, p->member.name) : TABLES_PEER_SILENT;
}

void pending_each(const struct admin_env *env,
                  void (*fn)(void *arg, const char *node, enum tables_peer_state state), void *arg)
{
    struct mesh_info info = {0};
    cluster_view_info(env->conf.cluster, &info);
    for (uint32_t i = 0; i < info.peers_n; i++) {
        enum tables_peer_state state = peer_state(env, &info.peers[i]);
        if (state != TABLES_PEER_CONFIRMED && !info.peers[i].is_replaced)
            fn(arg, info.peers[i].member.name, state);
    }
    free(info.peers);
}

struct question {
    const struct admin_env *env;
    uint64_t until_ms;
    json_t *nodes;
    void (*done)(void *arg, const json_t *nodes);
    void *arg;
};

/* Before the time is up, the wait ends only when no node owes the probe's answer. A node that is still asked
 * then has later items on their way. */
static void node_add(void *arg, const char *node, enum tables_peer_state state)
{
    struct question *q = arg;
    if (state != TABLES_PEER_ASKED || mono_ms() >= q->until_ms)
        json_push(q->nodes, json_of_str(node));
}

static void on_probed(void *arg)
{
    struct question *q = arg;
    pending_each(q->env, node_add, q);
    q->done(q->arg, q->nodes);
    json_decref(q->nodes);
    free(q);
}

void pending_ask(const struct admin_env *env, void (*done)(void *arg, const json_t *nodes), void *arg)
{
    struct question *q = mem_alloc(sizeof *q);
    *q = (struct question){env, mono_ms() + TABLES_WAIT_MS, json_array(), done, arg};
    if (!env->api || !replica_probe(env->api->replica, on_probed, q))
        on_probed(q);
}
