/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn_i.h"
#include "node/io/sources/trial.h"
#include "node/kit/merge.h"

/* The part of authn.h by which operators see and steer the user sources. */

void authn_sources_set(struct authn *a, struct hook_pool *sources)
{
    const struct source_set *set = sources ? hook_pool_ctx(sources) : NULL;
    struct vet_changes now = {.has_sources = set != NULL, .interval_ms = set ? set->refresh_ms : 0};
    for (uint32_t i = 0; set && i < set->confs.n; i++) {
        const struct source_conf *c = &set->confs.v[i];
        now.has_acl_for_all |= !c->has_users;
        now.acl_sources =
            c->has_acl ? now.acl_sources * 31 + merge_hash(bytes_str(c->name)) : now.acl_sources;
    }
    hook_pools_set(&a->sources.sets, sources);
    pthread_mutex_lock(&a->lock);
    now.users = a->changes.users;
    now.sources = a->changes.sources + 1;
    a->changes = now;
    pthread_mutex_unlock(&a->lock);
}

void authn_sources_sweep(struct authn *a)
{
    hook_pools_sweep(&a->sources.sets);
}

json_t *authn_sources_list(struct authn *a)
{
    struct hook_pool *p = hook_pools_take(&a->sources.sets);
    const struct source_set *set = p ? hook_pool_ctx(p) : NULL;
    json_t *list = json_array();
    for (uint32_t i = 0; set && i < set->confs.n; i++) {
        const struct source_conf *c = &set->confs.v[i];
        char error[CONNECTOR_ERROR_MAX];
        const bool is_failing = source_is_failing(set->sources[i], error);
        json_array_append_new(list,
                              json_pack("{ss ss ss ss sb sb ss so*}", "name", c->name, "type",
                                        option_text(c->record, "type", ""), "dialect",
                                        option_text(c->record, "dialect", ""), "server",
                                        option_text(c->record, "server", ""), "authenticates", c->has_users,
                                        "authorizes", c->has_acl, "status", is_failing ? "failing" : "ok",
                                        "error", is_failing ? json_string(error) : NULL));
    }
    hook_pool_unref(p);
    return list;
}

void authn_sources_refresh(struct authn *a, struct bytes username)
{
    struct hook_pool *p = hook_pools_take(&a->sources.sets);
    const struct source_set *set = p ? hook_pool_ctx(p) : NULL;
    for (uint32_t i = 0; set && i < set->confs.n; i++)
        source_cache_expire(set->sources[i]);
    hook_pool_unref(p);
    (void)username;
}

json_t *authn_sources_try(struct authn *a, const struct login *login)
{
    struct hook_pool *p = hook_pools_take(&a->sources.sets);
    json_t *answer = p ? source_trial_run(hook_pool_ctx(p), login) : NULL;
    hook_pool_unref(p);
    return answer;
}
