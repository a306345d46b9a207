/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the limits for users and addresses. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_limits[];
extern const struct command commands_limits[];

static const struct ctl_listing limit_listings[] = {
    {CTL_PAGES("limits", "usage", "/limits/usage", "scope name limit used max percent"),
     .flags = LISTING_ALWAYS},
    {0},
};

const struct admin_module limits_module = {
    .routes = {api_routes_limits},
    .commands = {commands_limits},
    .help_groups = {[HELP_CLIENTS] = "limits"},
    .listings = limit_listings,
};
