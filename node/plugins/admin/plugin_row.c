/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/admin/plugin_row.h"

#include "node/admin/kit/json.h"
#include "node/plugins/supervisor/supervisor.h"

static json_t *events_of(uint32_t events, uint32_t hooks)
{
    json_t *all = json_array();
    for (unsigned e = 0; e < PLUGIN_EVENTS_N; e++)
        if (events >> e & 1 && plugin_event_name(e))
            json_push(all, json_of_str(plugin_event_name(e)));
    for (unsigned h = 0; h < PLUGIN_HOOKS_N; h++)
        if (hooks >> h & 1)
            json_push(all, json_of_str(plugin_hook_name(h)));
    return all;
}

static json_t *node_of(const char *node, const struct plugin_info *p)
{
    json_t *o = json_object(), *lines = json_array();
    for (int i = 0; i < PLUGIN_LOG_LINES && *p->lines[i]; i++)
        json_push(lines, json_of_str(p->lines[i]));
    json_put(o, "node", json_of_str(node));
    json_put(o, "status", json_of_str(p->state == PLUGIN_RUNNING ? "running" : "stopped"));
    json_put(o, "state", json_of_str(p->is_enabled ? plugin_state_name(p->state) : "disabled"));
    json_put(o, "since", json_of_time(p->since_ms));
    json_put(o, "error", json_of_str(p->error));
    json_put(o, "warning", json_of_str(p->warning));
    json_put(o, "lines", lines);
    json_put(o, "pid", json_of_u64((uint64_t)p->pid));
    json_put(o, "memory", json_of_u64(p->memory_bytes));
    json_put(o, "asked", json_of_u64(p->asked));
    json_put(o, "allowed", json_of_u64(p->allowed));
    json_put(o, "denied", json_of_u64(p->denied));
    json_put(o, "changed", json_of_u64(p->changed));
    json_put(o, "failed", json_of_u64(p->failed));
    json_put(o, "restarts", json_of_u64(p->restarts));
    json_put(o, "p99_us", json_of_u64(p->p99_us));
    return o;
}

static json_t *health_of(const char *message)
{
    json_t *o = json_object();
    json_put(o, "status", json_of_str(*message ? "error" : "ok"));
    json_put(o, "message", json_of_str(message));
    return o;
}

json_t *plugin_row(const char *node, const struct plugin_info *p)
{
    json_t *o = json_object(), *nodes = json_array();
    json_push(nodes, node_of(node, p));
    json_put(o, "name", json_of_str(p->name));
    json_put(o, "rel_vsn", json_of_str(p->release));
    json_put(o, "description", json_of_str(p->title));
    json_put(o, "file", json_of_str(p->file));
    json_put(o, "on_failure", json_of_str(p->is_fail_open ? "ignore" : "deny"));
    json_put(o, "events", events_of(p->events, p->hooks));
    json_put(o, "refused_events", events_of(p->refused, 0));
    json_put(o, "running_status", nodes);
    json_put(o, "health_status", health_of(p->state == PLUGIN_RUNNING ? p->warning : p->error));
    return o;
}
