/* SPDX-License-Identifier: Apache-2.0 */
/* The nodes that a call can ask, by their names. */
#include "node/admin/fan.h"

#include "node/mesh/mesh.h"
#include "proto/base/check.h"

#include <stdlib.h>

static bool is_running(const struct mesh_peer_info *p)
{
    return p->member.state <= MEMBER_SUSPECT;
}

void fan_name_put(json_t *names, const char *name)
{
    size_t i = 0;
    int by = -1;
    for (; i < json_array_size(names) && by < 0; i += by < 0)
        by = strcmp(json_string_value(json_array_get(names, i)), name);
    if (by != 0)
        CHECK(json_array_insert_new(names, i, json_of_str(name)) == 0);
}

json_t *fan_others(const struct admin_env *env)
{
    json_t *names = json_array();
    struct mesh_info info = {0};
    if (cluster_view_info(env->conf.cluster, &info))
        for (uint32_t i = 0; i < info.peers_n; i++)
            if (info.peers[i].member.name[0])
                fan_name_put(names, info.peers[i].member.name);
    free(info.peers);
    return names;
}

json_t *fan_nodes(const struct api_call *c)
{
    json_t *names = json_array(), *others = fan_others(c->env);
    json_push(names, json_of_str(api_node_name(c)));
    json_array_extend(names, others);
    json_decref(others);
    return names;
}

const char *fan_node_state(const struct api_call *c, const char *node)
{
    const char *state = strcmp(node, api_node_name(c)) == 0 ? "running" : NULL;
    struct mesh_info info = {0};
    if (!state && cluster_view_info(c->env->conf.cluster, &info))
        for (uint32_t i = 0; i < info.peers_n; i++)
            if (strcmp(info.peers[i].member.name, node) == 0 && (!state || is_running(&info.peers[i])))
                state = is_running(&info.peers[i]) ? "running" : "stopped";
    free(info.peers);
    return state;
}
