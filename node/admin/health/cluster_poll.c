/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/health/cluster_poll.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"

enum { CLUSTER_POLL_MS = 5000 };

void cluster_poll_init(struct cluster_poll *p, struct api *api, const struct api_route *route,
                       const char *id_field)
{
    *p = (struct cluster_poll){
        .api = api, .route = route, .id_field = id_field, .next_ms = mono_ms() + CLUSTER_POLL_MS};
}

void cluster_poll_fini(struct cluster_poll *p)
{
    json_decref(p->latest);
    json_decref(p->earlier);
}

static void on_polled(void *arg, const json_t *missing)
{
    struct cluster_poll *p = arg;
    (void)missing;
    json_decref(p->earlier);
    p->earlier = p->latest;
    p->latest = json_incref(p->call->answer);
    api_call_free(p->call);
    p->call = NULL;
}

static bool poll_had_row(const struct cluster_poll *p, const json_t *row)
{
    for (size_t i = 0; i < json_array_size(p->earlier); i++)
        if (bytes_eq(json_bytes(json_array_get(p->earlier, i), p->id_field), json_bytes(row, p->id_field)))
            return true;
    return false;
}

void cluster_poll_tick(struct cluster_poll *p, uint64_t wall_ms,
                       void (*raise)(struct admin_env *env, const json_t *row, uint64_t wall_ms))
{
    for (size_t i = 0; i < json_array_size(p->latest); i++)
        if (poll_had_row(p, json_array_get(p->latest, i)))
            raise(p->api->env, json_array_get(p->latest, i), wall_ms);
    if (!p->api->peers || p->call || mono_ms() < p->next_ms)
        return;
    p->next_ms = mono_ms() + CLUSTER_POLL_MS;
    p->call = api_call_new(p->api, p->route);
    fan_run(p->call, on_polled, p);
}
