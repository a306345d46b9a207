/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the cluster settings, and of drift between the nodes' configurations. */
#include "node/admin/api_parts.h"
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/admin/settings/drift.h"
#include "node/admin/settings/setting_status.h"

extern const struct api_route api_routes_settings[], api_routes_drift[];
extern const struct command commands_settings[];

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
    drift_alarms_check(env->api->drift, wall_ms);
}

const struct admin_module settings_module = {
    .routes = {api_routes_settings, api_routes_drift},
    .commands = {commands_settings},
    .help_groups = {[HELP_CONFIGURATION] = "config"},
    .listings = setting_listings,
    .alarms = {drift_alarms, setting_alarms},
    .tick = settings_tick,
};
