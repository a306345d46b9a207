/* SPDX-License-Identifier: Apache-2.0 */
/* The module of bridges. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/bridge/admin/bridges.h"
#include "node/bridge/admin/bridges_cluster.h"

extern const struct setting_section bridges_section;
extern const struct api_route api_routes_bridges[];
extern const struct command commands_bridges[];

static const struct ctl_listing bridge_listings[] = {
    {CTL_PAGES("bridges", "list", "/bridges", "name node state server out in dropped error")},
    {0},
};

static void bridges_tick(struct admin_env *env, uint64_t wall_ms)
{
    bridges_cluster_tick(env);
    bridges_alarms_check(&env->alarms, env->conf.bridges, wall_ms);
    bridges_orphans_check(env, wall_ms);
}

static bool bridges_serve(struct admin_env *env, const struct peer_request *r)
{
    if (!json_object_get(r->json, "bridges"))
        return false;
    bridges_cluster_serve(env, r->json, r->done, r->arg);
    return true;
}

const struct admin_module bridges_module = {
    .sections = {&bridges_section},
    .routes = {api_routes_bridges},
    .commands = {commands_bridges},
    .help_groups = {[HELP_INTEGRATION] = "bridges"},
    .listings = bridge_listings,
    .alarms = {bridge_alarms},
    .tick = bridges_tick,
    .metrics_put = bridges_metrics_put,
    .serve = bridges_serve,
    .free = bridges_cluster_stop,
};
