/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the commands in command/command_api.c, which only call routes of other modules. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/module.h"

extern const struct command commands_api[];

static const struct ctl_listing api_listings[] = {
    {CTL_ARRAY("nodes", NULL, "/nodes",
               "node node_status version live_connections cluster_sessions memory_used"),
     .flags = LISTING_ALWAYS},
    {CTL_PAGES("events", "list", "/events", "at node event by subject text"), .newest_by = "at",
     .flags = LISTING_ALWAYS},
    {CTL_ARRAY("api_keys", "list", "/api_key", "name api_key role enable expired_at desc"),
     .flags = LISTING_ALWAYS},
    {0},
};

const struct admin_module api_commands_module = {
    .commands = {commands_api},
    .help_groups = {[HELP_HEALTH] = "nodes events", [HELP_ACCESS] = "api_keys"},
    .listings = api_listings,
};
