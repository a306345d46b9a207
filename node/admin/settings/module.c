/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the cluster settings, and of drift between the nodes' configurations. */
#include "node/admin/api_parts.h"
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/health/health.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/admin/reload.h"
#include "node/admin/settings/drift.h"
#include "node/admin/settings/section_cost.h"
#include "node/admin/settings/setting_cost.h"
#include "node/admin/settings/setting_file.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <stdlib.h>

extern const struct api_route api_routes_settings[], api_routes_drift[], api_routes_certificate[];
extern const struct command commands_settings[], commands_certificate[];
extern const struct admin_module settings_module;

struct settings_state {
    struct setting_table *table;
    struct drift *drift;
    json_t *unwritten; /* the values in force, while the file could not be written; else NULL */
};

struct drift *drift_of(const struct admin_env *env)
{
    const struct settings_state *s = module_state(env, &settings_module);
    return s->drift;
}

static const struct ctl_listing setting_listings[] = {
    {CTL_ARRAY("config", "list", "/cluster_settings", "key value node status reason"),
     .flags = LISTING_ALWAYS},
    {CTL_ARRAY("config", "diff", "/configs/diff", "key groups"), .flags = LISTING_ON_REQUEST},
    {CTL_COMMAND("config", "get", "key node value from"), .flags = LISTING_ONE_ON_REQUEST},
    {0},
};

static const struct alarm_help incomplete_alarms[] = {
    {
        "Configuration and certificates",
        "listener_incomplete",
        LEVEL_CRITICAL,
        "A new or restored node lacks a setting that a listener in its file needs. That listener is closed, "
        "and /readyz answers 503.",
        "Join the cluster that has the setting, or correct the file and reload.",
    },
    {0},
};

static void incomplete_judge(struct admin_env *env, struct health *h)
{
    const struct health_finding f = {.alarm = incomplete_alarms, .not_ready = "a listener lacks a setting"};
    void *first = json_object_iter((json_t *)(uintptr_t)env->conf.incomplete_listeners);
    if (first)
        health_add(h, f, "A listener is closed until the file or a cluster setting completes it: %s",
                   json_string_value(json_object_iter_value(first)));
}

/* The wait ends when the node could start with the file of the cluster settings. */
static void await_end_try(struct admin_env *env)
{
    if (env->conf.incomplete_listeners || !env->stored_settings || !settings_are_awaited(env->conf.data_dir))
        return;
    json_t *pending = setting_values_pending(env->stored_settings);
    if (!pending)
        settings_await_end(env->conf.data_dir);
    json_decref(pending);
}

static void unwritten_set(struct admin_env *env, json_t *values)
{
    struct settings_state *s = module_state(env, &settings_module);
    json_decref(s->unwritten);
    s->unwritten = json_incref(values);
}

/* A change back to the values in the file leaves nothing pending, but needs a reload too. */
static void unwritten_retry(struct admin_env *env)
{
    const struct settings_state *s = module_state(env, &settings_module);
    if (!s->unwritten || !env->stored_settings)
        return;
    json_t *pending = setting_values_pending(env->stored_settings);
    if (!pending || setting_file_write(env->conf.data_dir, s->unwritten))
        unwritten_set(env, NULL);
    if (!pending)
        admin_reload(env);
    json_decref(pending);
}

static void settings_tick(struct admin_env *env, uint64_t wall_ms)
{
    unwritten_retry(env);
    setting_alarms_check(env, wall_ms);
    drift_alarms_check(drift_of(env), wall_ms);
}

/* The file of the cluster settings gets only what has been in force, so that the node can start with it.
 * Pending settings that fail must not hold up a reload, which may be a revocation. */
static const struct admin_reload *reload_with_settings(struct admin_env *env)
{
    const struct admin_conf *conf = &env->conf;
    json_t *pending = env->stored_settings ? setting_values_pending(env->stored_settings) : NULL;
    const struct admin_reload *r = conf->reload(env, pending);
    env->settings_fault[0] = 0;
    if (pending && !r->follows_cluster) {
        snprintf(env->settings_fault, sizeof env->settings_fault, "%s", r->fault);
        const struct settings_state *s = module_state(env, &settings_module);
        r = conf->reload(env, s->unwritten);
    } else if (pending && !setting_file_write(conf->data_dir, pending)) {
        LOG(conf->log, LOG_ERROR, "cluster settings file not written error=\"%s\"", strerror(errno));
        unwritten_set(env, pending);
    } else if (env->stored_settings) {
        unwritten_set(env, NULL);
    }
    json_decref(pending);
    return r;
}

static struct table settings_table(struct admin_env *env, struct replica *r)
{
    setting_table_teller_set(env->stored_settings, replica_tell_all, r);
    return setting_table_shared(env->stored_settings);
}

static void *settings_start(struct admin_env *env)
{
    struct settings_state *s = mem_zalloc(sizeof *s);
    env->stored_settings = env->api->settings = s->table = setting_table_new(env, env->api->offload);
    cost_kind_words_fill();
    env->conf_load = reload_with_settings;
    s->drift = drift_new(env->api);
    return s;
}

static void settings_ready(struct admin_env *env)
{
    setting_table_apply(env->stored_settings);
    await_end_try(env);
}

static void settings_module_free(struct admin_env *env)
{
    struct settings_state *s = module_state(env, &settings_module);
    setting_table_free(s->table);
    drift_free(s->drift);
    json_decref(s->unwritten);
    free(s);
}

const struct admin_module settings_module = {
    .routes = {api_routes_settings, api_routes_drift, api_routes_certificate},
    .commands = {commands_settings, commands_certificate},
    .help_groups = {[HELP_CONFIGURATION] = "config"},
    .listings = setting_listings,
    .alarms = {drift_alarms, setting_alarms, incomplete_alarms},
    .judge = incomplete_judge,
    .on_reload = await_end_try,
    .tick = settings_tick,
    .serve = setting_cost_serve,
    .tables = {.table = settings_table},
    .start = settings_start,
    .ready = settings_ready,
    .free = settings_module_free,
};
