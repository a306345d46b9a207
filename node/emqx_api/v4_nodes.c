/* SPDX-License-Identifier: Apache-2.0 */
/* The nodes, brokers, stats and metrics of /api/v4. */
#include "node/emqx_api/metric_names.h"
#include "node/emqx_api/v4_routes.h"
#include "node/watch/sys.h"
#include "proto/base/clock.h"
#include "proto/base/check.h"

static void nodes_plan(struct v4_request *r)
{
    v4_call_add(r, json_str(r->params, "node"));
}

/* Responds with what `make` returns for the target's one object, or for each in its array. NULL is left out.
 */
static void each_respond(struct v4_request *r, json_t *(*make)(const json_t *from))
{
    const json_t *answer = r->calls->answer;
    if (v4_call_failed(r, r->calls))
        return;
    json_t *data = json_is_array(answer) ? json_array() : make(answer);
    for (size_t i = 0; i < json_array_size(answer); i++) {
        json_t *row = make(json_array_get(answer, i));
        if (row)
            json_push(data, row);
    }
    v4_succeed(r, data);
}

/* Returns the fields that a node and a broker have in common. */
static json_t *node_basics(const json_t *from)
{
    const bool is_running = bytes_eq(json_bytes(from, "node_status"), bytes_str("running"));
    char uptime[SYS_TEXT_MAX];
    json_t *o = json_object();
    v4_field_copy(o, "node", from, "node");
    v4_field_copy(o, "version", from, "version");
    json_put(o, "node_status", json_of_str(is_running ? "Running" : "Stopped"));
    if (json_object_get(from, "uptime"))
        json_put(o, "uptime", json_of_str(sys_uptime_text(uptime, (uint64_t)json_int(from, "uptime", 0))));
    return o;
}

static json_t *node_make(const json_t *from)
{
    static const char *const same[] = {"connections", "max_fds", "memory_total", "memory_used"};
    static const char *const loads[] = {"load1", "load5", "load15"};
    json_t *o = node_basics(from);
    for (size_t i = 0; i < array_len(same); i++)
        v4_field_copy(o, same[i], from, same[i]);
    for (size_t i = 0; i < array_len(loads) && json_object_get(from, loads[i]); i++)
        json_put(o, loads[i], json_sprintf("%.2f", json_number_value(json_object_get(from, loads[i]))));
    return o;
}

static json_t *broker_make(const json_t *from)
{
    if (!json_bool(from, "answered", true))
        return NULL;
    json_t *o = node_basics(from);
    json_put(o, "sysdescr", json_of_str(SYS_DESCRIPTION));
    json_put(o, "datetime", v4_time(wall_ms()));
    return o;
}

/* Only the rows of a list name their node. */
static json_t *values_make(const json_t *from, const char *member)
{
    json_t *values = json_object(), *node = json_object_get(from, "node");
    int64_t value;
    for (const struct emqx_metric *m = emqx_metrics; m->name; m++)
        if (emqx_metric_value(m, EMQX_4, from, &value))
            json_put(values, m->name, json_integer(value));
    return node ? json_pack("{sO so}", "node", node, member, values) : values;
}

static json_t *stats_make(const json_t *from)
{
    return values_make(from, "stats");
}

static json_t *metrics_make(const json_t *from)
{
    return values_make(from, "metrics");
}

static void nodes_respond(struct v4_request *r)
{
    each_respond(r, node_make);
}

static void brokers_respond(struct v4_request *r)
{
    each_respond(r, broker_make);
}

static void stats_respond(struct v4_request *r)
{
    each_respond(r, stats_make);
}

static void metrics_respond(struct v4_request *r)
{
    each_respond(r, metrics_make);
}

const struct v4_route v4_routes_nodes[] = {
    {API_GET, "/nodes", "/nodes", nodes_plan, .respond = nodes_respond},
    {API_GET, "/nodes/{node}", "/nodes/{}", nodes_plan, .respond = nodes_respond},
    {API_GET, "/brokers", "/nodes", nodes_plan, .respond = brokers_respond},
    {API_GET, "/brokers/{node}", "/nodes/{}", nodes_plan, .respond = brokers_respond},
    {API_GET, "/stats", "/stats", nodes_plan, .respond = stats_respond},
    {API_GET, "/nodes/{node}/stats", "/nodes/{}/stats", nodes_plan, .respond = stats_respond},
    {API_GET, "/metrics", "/metrics", nodes_plan, .respond = metrics_respond},
    {API_GET, "/nodes/{node}/metrics", "/nodes/{}/metrics", nodes_plan, .respond = metrics_respond},
    {0},
};
