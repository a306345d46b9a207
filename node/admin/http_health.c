/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/http.h"
#include "node/admin/kit/json.h"
#include "node/core/partition/status.h"
#include "node/io/access/acl_file.h"
#include "node/io/devices/registry.h"
#include "storage/writer.h"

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

static void reason_put(struct http_answer *out, const char *reason)
{
    text_add(&out->body, out->status == 200 ? "not ready: " : "; ");
    out->status = 503;
    text_add(&out->body, reason);
}

/* The first one whose subscriptions are not all here; NULL: none. */
static const struct mesh_peer_info *peer_behind(const struct mesh_info *info)
{
    for (uint32_t i = 0; i < info->peers_n; i++)
        if (info->peers[i].is_linked && !info->peers[i].routes_complete)
            return &info->peers[i];
    return NULL;
}

static void mesh_judge(const struct mesh_info *info, struct http_answer *out)
{
    const struct mesh_peer_info *behind = peer_behind(info);
    if (info->is_draining)
        reason_put(out, "its clients are being moved to other nodes");
    if (info->is_ready)
        return;
    if (info->self.state == MEMBER_LEFT) {
        reason_put(out, "it has left the cluster");
    } else if (behind) {
        reason_put(out, "the subscriptions are not complete yet of ");
        text_escaped(&out->body, bytes_str(behind->member.name), "");
    } else if (!info->retained_complete) {
        reason_put(out, "retained messages of the other nodes are still coming");
    } else {
        reason_put(out, "no other node has answered yet");
    }
}

static void cluster_judge(const struct cluster_view_ops *view, struct http_answer *out)
{
    struct mesh_info info;
    if (!cluster_view_info(view, &info))
        reason_put(out, "the node is stopping");
    else
        mesh_judge(&info, out);
    free(info.peers);
}

static void replication_judge(const struct replication_ops *ops, struct http_answer *out)
{
    struct replication_status s;
    ops->status(ops->ctx, &s);
    if (s.awaits_leaders)
        reason_put(out, "it has not reached the leaders of all sessions since its start");
}

static void readyz(struct admin_env *env, const char *query, struct http_answer *out)
{
    struct writer_stats w = {0};
    (void)query;
    if (env->conf.writer)
        figures_writer(&env->figures, &w);
    if (w.failed_lately)
        reason_put(out, "what clients send cannot be stored, see the log");
    enum registry_state state = registry_state(env->conf.registry);
    if (state == REGISTRY_FILLING || (state == REGISTRY_BEHIND && acl_has_made(env->conf.acl_file)))
        reason_put(out, "the users and ACL entries of devices are still coming");
    else if (env->conf.may_lack_switches && io_defers_accept(env->conf.io))
        reason_put(out, "the node is new, and waits for the first answers of its cluster");
    if (env->conf.cluster)
        cluster_judge(env->conf.cluster, out);
    if (env->conf.replication)
        replication_judge(env->conf.replication, out);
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
