/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/cost_count.h"

#include "node/schema/change_plan.h"

const char *cost_kind_name(enum cost_kind kind)
{
    static const char *const names[COST_KINDS] = {
        "listener_closed",      "clients_disconnected", "clients_refused",   "clients_limited",
        "sessions_left_behind", "tenants_ended",        "client_id_reserved"};
    return names[kind];
}

void cost_add(json_t *counts, enum cost_kind kind, struct bytes name, uint64_t n)
{
    change_cost_add(counts, cost_kind_name(kind), name, n);
}

/* ---- clients ---- */

void cost_trial_add(json_t *counts, const json_t *trial)
{
    const json_t *rows = json_object_get(trial, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        for (enum cost_kind kind = 0; kind < COST_KINDS; kind++)
            if (bytes_eq(json_bytes(row, "kind"), bytes_str(cost_kind_name(kind))))
                cost_add(counts, kind, json_bytes(row, "name"), (uint64_t)json_int(row, "count", 0));
    }
}

static void limited_count(json_t *listeners, const json_t *unaffected, json_t *counts)
{
    const char *id;
    json_t *loss, *key;
    size_t i;
    json_object_foreach (listeners, id, loss)
        json_array_foreach (json_object_get(loss, "limits"), i, key)
            cost_add(counts, COST_CLIENTS_LIMITED, bytes_str(json_string_value(key)),
                     (uint64_t)json_int(unaffected, id, 0));
}

static void listeners_count(const struct admin_env *env, const json_t *listeners, json_t *counts)
{
    struct io_listener_info l;
    for (uint32_t i = 0; i < io_listeners(env->conf.io); i++) {
        io_listener_info(env->conf.io, i, &l);
        if (l.is_running && json_bool(json_object_get(listeners, l.name), "ends_tenants", false))
            cost_add(counts, COST_TENANTS_ENDED, bytes_str(l.name), 1);
        if (l.is_running && json_bool(json_object_get(listeners, l.name), "closes", false))
            cost_add(counts, COST_LISTENER_CLOSED, bytes_str(l.name), 1);
    }
}

json_t *cost_count(const struct admin_env *env, const json_t *values, const json_t *trial)
{
    json_t *losses = env->conf.settings_losses(env, values);
    if (!losses)
        return NULL;
    json_t *counts = json_incref(json_object_get(losses, "counts"));
    listeners_count(env, json_object_get(losses, "listeners"), counts);
    limited_count(json_object_get(losses, "listeners"), json_object_get(trial, "unaffected"), counts);
    json_put(counts, "addresses", json_incref(json_object_get(losses, "addresses")));
    json_decref(losses);
    return counts;
}
