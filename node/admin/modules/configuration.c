/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of the listeners, and of the configuration with the files that it names. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_listeners[], api_routes_configs[];
extern const struct command commands_listeners[], commands_reload[];

/* ---- listeners ---- */

#define CTL_LISTENER_COLUMNS "id bind status/running status/current_connections status/max_connections"

static const struct ctl_listing listener_listings[] = {
    {CTL_ARRAY("listeners", NULL, "/listeners", CTL_LISTENER_COLUMNS), .flags = LISTING_ON_REQUEST},
    {CTL_ARRAY("listeners", "list", "/listeners", CTL_LISTENER_COLUMNS), .flags = LISTING_ON_REQUEST},
    {0},
};

const struct admin_module listeners_module = {
    .routes = {api_routes_listeners},
    .commands = {commands_listeners},
    .help_groups = {[HELP_CONFIGURATION] = "listeners"},
    .listings = listener_listings,
};

/* ---- the configuration and its files ---- */

const struct admin_module reload_module = {
    .routes = {api_routes_configs},
    .commands = {commands_reload},
    .help_groups = {[HELP_CONFIGURATION] = "reload conf"},
};
