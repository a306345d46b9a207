/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/health/health.h"
#include "node/admin/http.h"
#include "node/admin/kit/json.h"
#include "proto/base/clock.h"

#include <stdlib.h>

/* That the admin thread answers is what there is to say: it asks nobody, so that it tells of this thread only
 * and never waits. */
static void livez(struct admin_env *env, const char *query, struct http_answer *out)
{
    (void)env;
    (void)query;
    text_add(&out->body, "ok\n");
}

/* ---- readiness ------------------------------------------------------------------------------------ */

/* Returns the status of a node that serves its clients, but cannot reach a user source. With `http-check
 * disable-on-404`, HAProxy sends such a node no new clients, and leaves it the connected ones. Its plain
 * check, which has no Host header, would end their connections at a 503 (`on-marked-down shutdown-sessions`).
 */
static int status_without_logins(const struct admin_env *env, const char *query, bool has_host)
{
    const enum source_readiness fails = env->conf.source_readiness;
    if (http_query_is(query, "user_sources", "404"))
        return 404;
    return fails == SOURCES_FAIL_ALL_CHECKS || (fails == SOURCES_FAIL_CHECKS_WITH_HOST && has_host) ? 503
                                                                                                    : 200;
}

static void readyz(struct admin_env *env, const char *query, struct http_answer *out)
{
    const bool excludes_sessions = http_query_is(query, "exclude", "sessions");
    const int status_of_logins = status_without_logins(env, query, out->request_has_host);
    struct health h;
    env->probed_ms = mono_ms();
    health_judge(env, &h);
    for (const struct health_finding *f = h.findings; f < h.findings + h.n; f++) {
        if (!f->not_ready || (f->is_of_sessions && excludes_sessions) ||
            (f->is_of_logins && status_of_logins == 200))
            continue;
        text_add(&out->body, out->status == 200 ? "not ready: " : "; ");
        text_shown(&out->body, bytes_str(*f->not_ready ? f->not_ready : f->message));
        out->status = f->is_of_logins && out->status != 503 ? status_of_logins : 503;
    }
    text_add(&out->body, out->status == 200 ? "ok\n" : "\n");
}

/* ---- status --------------------------------------------------------------------------------------- */

static void status(struct admin_env *env, const char *query, struct http_answer *out)
{
    const struct node_conf *nc = node_conf(env->conf.node);
    if (!http_query_is(query, "format", "json")) {
        text_printf(&out->body, "Node %s is started\ncovey is running", nc->name);
        return;
    }
    out->format = HTTP_JSON;
    json_t *o = json_object();
    json_put(o, "node_name", json_of_str(nc->name));
    json_put(o, "rel_vsn", json_of_str(nc->version));
    json_put(o, "broker_status", json_of_str("started"));
    json_put(o, "app_status", json_of_str("running"));
    json_line_put(&out->body, o);
}

const struct http_route http_routes_health[] = {
    {"/livez", livez, false},
    {"/readyz", readyz, false},
    {"/status", status, true},
    {"/api/v5/status", status, true},
    {0},
};
