/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/reload.h"

#include "node/admin/herald.h"
#include "node/admin/rules/rule_registry.h"
#include "node/admin/settings/setting_file.h"
#include "node/admin/settings/setting_table.h"
#include "node/admin/timeline/timeline.h"

#include <errno.h>

/* The file of the cluster settings gets only what has been in force, so that the node can start with it.
 * Pending settings that fail must not hold up a reload, which may be a revocation. */
static const struct admin_reload *reload_with_settings(struct admin_env *env)
{
    const struct admin_conf *conf = &env->conf;
    json_t *pending = env->stored_settings ? setting_values_pending(env->stored_settings) : NULL;
    const struct admin_reload *r = conf->reload(conf->reload_ctx, pending);
    env->settings_fault[0] = 0;
    if (pending && !r->is_good) {
        snprintf(env->settings_fault, sizeof env->settings_fault, "%s", r->fault);
        r = conf->reload(conf->reload_ctx, NULL);
    } else if (pending && !setting_file_write(conf->data_dir, pending)) {
        LOG(conf->log, LOG_ERROR, "cluster settings file not written error=\"%s\"", strerror(errno));
    }
    json_decref(pending);
    return r;
}

void admin_conf_follow(struct admin_conf *conf, const struct admin_reload *r)
{
    conf->settings = r->settings;
    conf->settings_n = r->settings_n;
    conf->setting_faults = r->setting_faults;
    conf->setting_overrides = r->setting_overrides;
    conf->sys_interval_ms = r->sys_interval_ms;
    conf->sys_heartbeat_ms = r->sys_heartbeat_ms;
    conf->password_cost = r->password_cost;
    conf->backup = r->backup;
    conf->sso = r->sso;
    conf->login_methods = r->login_methods;
}

const struct admin_reload *admin_reload(struct admin_env *env)
{
    struct admin_conf *conf = &env->conf;
    const struct admin_reload *r = reload_with_settings(env);
    bool has_other_times =
        conf->sys_interval_ms != r->sys_interval_ms || conf->sys_heartbeat_ms != r->sys_heartbeat_ms;
    const struct settings *set = node_settings(conf->node);
    env->reload = r;
    timeline_add_reload(env->timeline, r);
    admin_conf_follow(conf, r);
    if (env->api)
        env->api_on_reload(env->api);
    if (r->is_good)
        rule_registry_config_set(
            conf->rule_registry,
            &(struct rule_registry_texts){set->rules, set->connectors, set->actions, set->sources});
    if (has_other_times) {
        herald_free(env->herald);
        env->herald = herald_new(env);
    }
    return r;
}
