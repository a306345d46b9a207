/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the cluster settings, and of drift between the nodes' configurations. */
#include "node/admin/api_parts.h"
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/admin/reload.h"
#include "node/admin/settings/drift.h"
#include "node/admin/settings/setting_cost.h"
#include "node/admin/settings/setting_file.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <stdlib.h>

extern const struct api_route api_routes_settings[], api_routes_drift[];
extern const struct command commands_settings[];
extern const struct admin_module settings_module;

struct settings_state {
    struct setting_table *table;
    struct drift *drift;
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

static void settings_tick(struct admin_env *env, uint64_t wall_ms)
{
    setting_alarms_check(env, wall_ms);
    drift_alarms_check(drift_of(env), wall_ms);
}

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

static struct table settings_table(struct admin_env *env, struct replica *r)
{
    setting_table_teller_set(env->stored_settings, replica_tell_all, r);
    return setting_table_shared(env->stored_settings);
}

static void *settings_start(struct admin_env *env)
{
    struct settings_state *s = mem_alloc(sizeof *s);
    env->stored_settings = env->api->settings = s->table = setting_table_new(env, env->api->offload);
    env->conf_load = reload_with_settings;
    s->drift = drift_new(env->api);
    return s;
}

static void settings_ready(struct admin_env *env)
{
    setting_table_apply(env->stored_settings);
}

static void settings_module_free(struct admin_env *env)
{
    struct settings_state *s = module_state(env, &settings_module);
    setting_table_free(s->table);
    drift_free(s->drift);
    free(s);
}

const struct admin_module settings_module = {
    .routes = {api_routes_settings, api_routes_drift},
    .commands = {commands_settings},
    .help_groups = {[HELP_CONFIGURATION] = "config"},
    .listings = setting_listings,
    .alarms = {drift_alarms, setting_alarms},
    .tick = settings_tick,
    .serve = setting_cost_serve,
    .tables = {.table = settings_table},
    .start = settings_start,
    .ready = settings_ready,
    .free = settings_module_free,
};
