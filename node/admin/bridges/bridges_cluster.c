/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/bridges/bridges_cluster.h"

#include "node/admin/api_parts.h"
#include "node/admin/bridges/bridges.h"
#include "node/admin/peers.h"
#include "node/core/node.h"
#include "node/mesh/mesh.h"
#include "proto/base/check.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Another node, and its latest answer. */
struct bridge_peer {
    struct list link;
    char *name;
    json_t *answer; /* NULL: none has come yet; without "bridges": the node could not tell */
    bool is_asked, is_alive;
};

struct bridges_cluster {
    struct list peers;
};

static struct bridge_peer *bridge_peer_get(struct bridges_cluster *c, const char *name)
{
    list_each (l, &c->peers) {
        struct bridge_peer *p = container_of(l, struct bridge_peer, link);
        if (strcmp(p->name, name) == 0)
            return p;
    }
    struct bridge_peer *p = mem_zalloc(sizeof *p);
    p->name = mem_text(name);
    list_push(&c->peers, &p->link);
    return p;
}

static void bridge_peer_free(struct bridge_peer *p)
{
    list_del(&p->link);
    json_decref(p->answer);
    free(p->name);
    free(p);
}

/* A request that is lost changes nothing, so that a short break of a link moves no bridge. */
static void on_bridges(void *arg, enum err e, struct bytes answer)
{
    struct bridge_peer *p = arg;
    p->is_asked = false;
    if (e != OK)
        return;
    json_t *parsed = answer.n ? json_loadb((const char *)answer.p, answer.n, 0, NULL) : NULL;
    json_decref(p->answer);
    p->answer = parsed ? parsed : json_object();
}

/* Returns the names of the enabled bridges of this node, and adds those of the idle ones to `idle`. */
static json_t *enabled_names(const struct admin_env *env, json_t *idle)
{
    json_t *names = json_object();
    struct bridge_status s;
    const char *name;
    for (size_t i = 0; (name = bridge_manager_status_at(env->conf.bridges, i, &s)); i++) {
        if (s.state != BRIDGE_OFF)
            json_put(names, name, json_true());
        if (idle && s.state == BRIDGE_IDLE)
            json_push(idle, json_string(name));
    }
    return names;
}

static void claims_add(struct bridge_claims *claims, const struct bridge_peer *p)
{
    json_t *names = json_object_get(p->answer, "bridges");
    claims->is_pending |= !p->answer;
    claims->has_all |= p->answer && !json_is_object(names);
    json_object_update(claims->names, names);
}

static void bridge_peers_ask(struct admin_env *env, const struct mesh_info *info, const json_t *request,
                             struct bridge_claims *claims)
{
    size_t n;
    char *text = json_text(request, &n);
    for (uint32_t i = 0; i < info->peers_n; i++) {
        const struct member *m = &info->peers[i].member;
        if (m->state > MEMBER_SUSPECT)
            continue;
        struct bridge_peer *p = bridge_peer_get(env->bridges_cluster, m->name);
        p->is_alive = true;
        if (!m->is_draining && strcmp(m->name, info->self.name) < 0)
            claims_add(claims, p);
        if (p->is_asked)
            continue;
        p->is_asked = true;
        peers_ask(env->api->peers, p->name, bytes_of(text, n), PEERS_REPEATABLE, on_bridges, p);
    }
    free(text);
}

static void queues_report(struct admin_env *env, const json_t *idle)
{
    for (size_t i = 0; i < json_array_size(idle); i++) {
        const char *name = json_string_value(json_array_get(idle, i));
        int64_t most = 0;
        list_each (l, &env->bridges_cluster->peers) {
            const json_t *answer = container_of(l, struct bridge_peer, link)->answer;
            const int64_t length = json_int(json_object_get(answer, "queued"), name, 0);
            most = length > most ? length : most;
        }
        bridge_manager_queue_report(env->conf.bridges, name, (uint32_t)most);
    }
    list_each (l, &env->bridges_cluster->peers) /* a length must not start a bridge twice */
        json_object_del(container_of(l, struct bridge_peer, link)->answer, "queued");
}

static bool has_earlier_node(const struct mesh_info *info)
{
    for (uint32_t i = 0; i < info->peers_n; i++)
        if (info->peers[i].member.state <= MEMBER_SUSPECT &&
            strcmp(info->peers[i].member.name, info->self.name) < 0)
            return true;
    return false;
}

void bridges_cluster_tick(struct admin_env *env)
{
    struct mesh_info info = {0};
    json_t *idle = json_array(), *own = enabled_names(env, idle),
           *request = json_pack("{s:o}", "bridges", idle);
    struct bridge_claims claims = {.names = json_object()};
    if (!env->bridges_cluster) {
        env->bridges_cluster = mem_alloc(sizeof *env->bridges_cluster);
        list_init(&env->bridges_cluster->peers);
    }
    if (cluster_view_info(env->conf.cluster, &info)) {
        claims.has_all = info.is_draining;
        if (json_object_size(own))
            bridge_peers_ask(env, &info, request, &claims);
        else
            claims.is_pending = has_earlier_node(&info);
    }
    bridge_manager_claims_set(env->conf.bridges, &claims);
    queues_report(env, idle);
    list_each_safe (l, &env->bridges_cluster->peers) {
        struct bridge_peer *p = container_of(l, struct bridge_peer, link);
        if (p->is_alive || p->is_asked)
            p->is_alive = false;
        else
            bridge_peer_free(p);
    }
    free(info.peers);
    json_decref(claims.names);
    json_decref(request);
    json_decref(own);
}

void bridges_cluster_stop(struct admin_env *env)
{
    if (!env->bridges_cluster)
        return;
    list_each_safe (l, &env->bridges_cluster->peers)
        bridge_peer_free(container_of(l, struct bridge_peer, link));
    free(env->bridges_cluster);
    env->bridges_cluster = NULL;
}

void bridges_cluster_serve(const struct admin_env *env, const json_t *request,
                           void (*done)(void *arg, struct bytes answer), void *arg)
{
    const json_t *idle = json_object_get(request, "bridges");
    json_t *queued = json_object(),
           *answer = json_pack("{s:o,s:o}", "bridges", enabled_names(env, NULL), "queued", queued);
    size_t n;
    for (size_t i = 0; i < json_array_size(idle) && i < BRIDGES_MAX; i++) {
        const char *name = json_string_value(json_array_get(idle, i));
        if (name)
            json_put(queued, name, json_of_u64(bridges_queued_here(env, name)));
    }
    char *text = json_text(answer, &n);
    done(arg, bytes_of(text, n));
    free(text);
    json_decref(answer);
}
