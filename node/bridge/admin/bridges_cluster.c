/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/admin/bridges_cluster.h"

#include "node/admin/api_parts.h"
#include "node/admin/job_owners.h"
#include "node/bridge/admin/bridges.h"
#include "node/rules/admin/rule_registry.h"
#include "node/rules/connectors/source_manager.h"
#include "proto/base/mem.h"

#include <stdlib.h>

static const struct job_kind bridge_jobs = {.key = "bridges", .is_moved_by_drain = true};
/* Nodes up to version 0.3.0 take no source over from a draining node, so a source stays there. */
static const struct job_kind source_jobs = {.key = "sources", .is_moved_by_drain = false};

struct bridges_cluster {
    struct job_owners *owners;
    struct job_assignment bridges, sources;
};

/* Returns the enabled bridges and sources of this node. Adds the names of the idle bridges to `idle`, which
 * may be NULL. */
static json_t *own_jobs(const struct admin_env *env, json_t *idle)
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
    return json_pack("{s:o,s:o}", bridge_jobs.key, names, source_jobs.key,
                     source_manager_ids(rule_registry_source_manager(env->conf.rule_registry)));
}

static void queues_report(struct admin_env *env, const json_t *idle)
{
    json_t *answers = job_owners_answers(env->bridges_cluster->owners), *answer;
    size_t k;
    for (size_t i = 0; i < json_array_size(idle); i++) {
        const char *name = json_string_value(json_array_get(idle, i));
        int64_t most = 0;
        json_array_foreach (answers, k, answer) {
            const int64_t length = json_int(json_object_get(answer, "queued"), name, 0);
            most = length > most ? length : most;
        }
        bridge_manager_queue_report(env->conf.bridges, name, (uint32_t)most);
    }
    json_array_foreach (answers, k, answer) /* a length must not start a bridge twice */
        json_object_del(answer, "queued");
    json_decref(answers);
}

void bridges_cluster_tick(struct admin_env *env)
{
    json_t *idle = json_array(), *own = own_jobs(env, idle), *request = json_pack("{s:o}", "bridges", idle);
    struct bridges_cluster *c = env->bridges_cluster;
    if (!c) {
        c = env->bridges_cluster = mem_zalloc(sizeof *c);
        c->owners = job_owners_new();
    }
    job_owners_poll(c->owners, env, own, request);
    job_owners_assign(c->owners, &bridge_jobs, &c->bridges);
    job_owners_assign(c->owners, &source_jobs, &c->sources);
    /* A member that returns may have outdated topics, by which it would drop queued messages. */
    if (!env->conf.had_members || replica_has_heard(env->api->replica))
        bridge_manager_assign(env->conf.bridges, &c->bridges);
    source_manager_assign(rule_registry_source_manager(env->conf.rule_registry), &c->sources);
    queues_report(env, idle);
    json_decref(request);
    json_decref(own);
}

void bridges_cluster_stop(struct admin_env *env)
{
    struct bridges_cluster *c = env->bridges_cluster;
    if (!c)
        return;
    job_owners_free(c->owners);
    job_assignment_fini(&c->bridges);
    job_assignment_fini(&c->sources);
    free(c);
    env->bridges_cluster = NULL;
}

void bridges_cluster_serve(const struct admin_env *env, const json_t *request,
                           void (*done)(void *arg, struct bytes answer), void *arg)
{
    const json_t *idle = json_object_get(request, "bridges");
    json_t *queued = json_object(), *answer = own_jobs(env, NULL);
    size_t n;
    for (size_t i = 0; i < json_array_size(idle) && i < BRIDGES_MAX; i++) {
        const char *name = json_string_value(json_array_get(idle, i));
        if (name)
            json_put(queued, name, json_of_u64(bridges_queued_here(env, name)));
    }
    json_put(answer, "queued", queued);
    char *text = json_text(answer, &n);
    done(arg, bytes_of(text, n));
    free(text);
    json_decref(answer);
}
