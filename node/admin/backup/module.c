/* SPDX-License-Identifier: Apache-2.0 */
/* The module of backups, exports and imports. */
#include "node/admin/api_parts.h"
#include "node/admin/backup/schedule.h"
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_backups[];
extern const struct command commands_transfer[], commands_backups[];

static const struct ctl_listing backup_listings[] = {
    {CTL_ARRAY("backups", "list", "/backups", "created_at node kind size name missing_nodes other_files"),
     .flags = LISTING_ALWAYS},
    {CTL_ARRAY("backups", "status", "/backups/status", "last_backup_at next_backup_at interval keep max_age"),
     .flags = LISTING_ON_REQUEST},
    {0},
};

static void backups_tick(struct admin_env *env, uint64_t wall_ms)
{
    schedule_tick(env->api->schedule, wall_ms);
}

const struct admin_module backup_module = {
    .routes = {api_routes_backups},
    .commands = {commands_transfer, commands_backups},
    .help_groups = {[HELP_DATA] = "backup backups export import data"},
    .listings = backup_listings,
    .alarms = {backup_alarms},
    .tick = backups_tick,
};
