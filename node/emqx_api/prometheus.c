/* SPDX-License-Identifier: Apache-2.0 */
/* The paths at which Prometheus scrapes EMQX 4.3 and 5. Like /metrics, they need no login and show one node.
 */
#include "node/admin/fan.h"
#include "node/admin/http.h"
#include "node/admin/kit/numbers.h"
#include "node/admin/metrics/exposition.h"
#include "node/emqx_api/metric_names.h"

/* Returns the stats and metrics of this node, under Covey's names. */
static json_t *values_gather(struct admin_env *env)
{
    struct figures *f = &env->figures;
    figures_gather(f);
    json_t *values = numbers_json(f->metrics, f->metrics_n);
    json_object_update_new(values, numbers_json(f->stats, f->stats_n));
    return values;
}

/* Returns {GROUP: {SERIES: value}}. */
static json_t *series_by_group(const json_t *values, enum emqx_version version)
{
    json_t *groups = json_object();
    char name[EXPOSITION_NAME_MAX];
    int64_t value;
    for (const struct emqx_metric *m = emqx_metrics; m->name; m++) {
        if ((m->series && !*m->series) || !emqx_metric_value(m, version, values, &value))
            continue;
        snprintf(name, sizeof name, "emqx_%s", m->series ? m->series : m->name);
        for (char *dot = name; (dot = strchr(dot, '.'));)
            *dot = '_';
        if (!json_object_get(groups, m->group))
            json_put(groups, m->group, json_object());
        json_put(json_object_get(groups, m->group), name, json_integer(value));
    }
    return groups;
}

static void cluster_series_put(struct text *out, const struct admin_env *env, const json_t *values)
{
    json_t *others = fan_others(env);
    const uint64_t all = json_array_size(others) + 1,
                   running = (uint64_t)json_int(values, "cluster.nodes.count", 1);
    exposition_gauge(out, "emqx_cluster_nodes_running", running,
                     "Nodes that this one is linked with, and itself.");
    exposition_gauge(out, "emqx_cluster_nodes_stopped", all > running ? all - running : 0,
                     "The other members.");
    json_decref(others);
}

static void series_put(struct text *out, struct admin_env *env, enum emqx_version version)
{
    json_t *values = values_gather(env), *groups = series_by_group(values, version), *series, *value;
    const char *group, *name;
    json_object_foreach (groups, group, series) {
        json_object_foreach (series, name, value) {
            exposition_head(out, name, strcmp(group, "stats") == 0 ? "gauge" : "counter", "As in EMQX.");
            text_printf(out, "%s %lld\n", name, (long long)json_integer_value(value));
        }
    }
    cluster_series_put(out, env, values);
    json_decref(groups);
    json_decref(values);
}

static void scrape_4(struct admin_env *env, const char *query, struct http_answer *out)
{
    if (http_query_is(query, "type", "prometheus")) {
        series_put(&out->body, env, EMQX_4);
        return;
    }
    json_t *values = values_gather(env);
    out->format = HTTP_JSON;
    json_line_put(&out->body, json_pack("{si so}", "code", 0, "data", series_by_group(values, EMQX_4)));
    json_decref(values);
}

static void scrape_5(struct admin_env *env, const char *query, struct http_answer *out)
{
    const bool wants_all = http_query_is(query, "mode", "all_nodes_aggregated") ||
                           http_query_is(query, "mode", "all_nodes_unaggregated");
    if (wants_all && env->conf.cluster) {
        out->status = 400;
        text_add(&out->body, "Only mode=node is supported: scrape each node.\n");
        return;
    }
    series_put(&out->body, env, EMQX_5);
}

const struct http_route http_routes_prometheus[] = {
    {"/api/v4/emqx_prometheus", scrape_4, true},
    {"/api/v5/prometheus/stats", scrape_5, true},
    {0},
};
