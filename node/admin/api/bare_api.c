/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/bare_api.h"

#include "node/admin/api.h"
#include "node/admin/api_parts.h"
#include "node/admin/replica/acl_follower.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

static bool is_of_sessions(const struct api_route *route)
{
    return bytes_starts(bytes_str(route->path), bytes_str("/clients")) ||
           bytes_starts(bytes_str(route->path), bytes_str("/shared_groups"));
}

bool bare_api_has(const struct api_route *route)
{
    static const char *const lists[] = {"/alarms",
                                        "/banned",
                                        "/bridges",
                                        "/events",
                                        "/listeners",
                                        "/metrics",
                                        "/mqtt/delayed/messages",
                                        "/mqtt/retainer/messages",
                                        "/mqtt/topic_metrics",
                                        "/refused_clients",
                                        "/slow_subscriptions",
                                        "/stats",
                                        "/subscriptions",
                                        "/topics",
                                        "/trace",
                                        "/why"};
    for (size_t i = 0; route->method == API_GET && i < array_len(lists); i++)
        if (strcmp(route->path, lists[i]) == 0)
            return true;
    return is_of_sessions(route) || bytes_starts(bytes_str(route->path), bytes_str("/user_sources"));
}

static void on_linked(void *ctx)
{
    const struct api *a = ctx;
    acl_follower_on_link(a->acl_follower);
}

void bare_api_start(struct admin_env *env)
{
    struct api *a = env->bare_api = mem_zalloc(sizeof *a);
    a->env = env;
    list_init(&a->calls);
    if (!env->conf.cluster)
        return;
    a->offload = offload_new(env->base);
    a->peers = peers_new(&(struct peers_conf){env, a->offload, api_serve, on_linked, a});
    a->acl_follower = acl_follower_new(env, a->peers);
}

void bare_api_stop(struct admin_env *env)
{
    struct api *a = env->bare_api;
    if (!a)
        return;
    peers_stop(a->peers);
    offload_free(a->trials);
    offload_free(a->offload);
    while (!list_is_empty(&a->calls))
        api_call_cut(container_of(a->calls.next, struct api_call, link));
    acl_follower_free(a->acl_follower);
    peers_free(a->peers);
    free(a);
    env->bare_api = NULL;
}
