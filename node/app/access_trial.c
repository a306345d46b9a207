/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/access_trial.h"

#include "node/admin/cost/census.h"
#include "node/app/config/config_load.h"
#include "node/io/access/authz.h"
#include "node/rules/admin/rule_registry.h"

static struct access_conf access_conf_of(const struct generation *g)
{
    return (struct access_conf){&g->settings, g->listeners, authn_conf_of(g->conf, NULL),
                                acl_source_of(g->conf), *authz_conf_of(g->conf).server.url != 0};
}

static void on_tried_difference(void *conf, const struct config_item *before, const struct config_item *after)
{
    struct trial_conf *t = conf;
    const struct bytes path = bytes_str((before ? before : after)->path);
    t->has_acl_server_changed |= bytes_starts(path, bytes_str("authorization.http."));
    if (bytes_starts(path, bytes_str("authentication.jwt.")))
        t->changed_methods |= 1u << VET_JWT;
    else if (bytes_starts(path, bytes_str("authentication.http.")))
        t->changed_methods |= 1u << VET_HTTP;
    else if (bytes_starts(path, bytes_str("user_sources")))
        t->changed_methods |= 1u << VET_SOURCES;
}

static json_t *rule_filters_list(const struct rule_registry *rules)
{
    json_t *all = json_array();
    for (uint32_t i = 0; i < rule_registry_count(rules); i++) {
        const struct rule_entry *r = rule_registry_at(rules, i);
        const bool runs = r->rule && json_bool(r->record, "enable", true);
        for (const struct sql_source *s = runs ? r->rule->sql->sources : NULL; s; s = s->next)
            json_push(all, json_pack("{so so}", "id", json_of_str(r->id), "topic", json_of_bytes(s->name)));
    }
    return all;
}

json_t *access_trial_run(const struct admin_env *env, const struct generation *now,
                         const struct generation *next, const json_t *change)
{
    json_t *rule_filters = next ? rule_filters_list(env->conf.rule_registry) : NULL;
    struct trial_conf conf = {.sides = {access_conf_of(now), access_conf_of(next ? next : now)},
                              .changes_settings = next != NULL,
                              .change = change,
                              .rule_filters = rule_filters};
    if (next)
        config_diff(now->conf, next->conf, on_tried_difference, &conf);
    json_t *result = census_run(env, &conf);
    json_decref(rule_filters);
    return result;
}
