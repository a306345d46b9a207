/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of authentication: of clients, and of the people and programs that use the API. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_login[], api_routes_users[], api_routes_logins[], api_routes_keys[];
extern const struct command commands_auth[], commands_admins[];

/* ---- clients ---- */

static const struct ctl_listing auth_listings[] = {
    {CTL_ARRAY("auth", "sources", "/user_sources", "name status type server node error")},
    {CTL_FIGURES("auth", NULL, NULL)},
    {0},
};

const struct admin_module auth_module = {
    .commands = {commands_auth},
    .help_groups = {[HELP_ACCESS] = "auth"},
    .listings = auth_listings,
};

/* ---- users of the dashboard, and API keys ---- */

static const struct ctl_listing admin_listings[] = {
    {CTL_ARRAY("admins", "list", "/users", "username role description")},
    {CTL_ARRAY("admins", "logins", "/dashboard_logins",
               "username display_name method role logins last_used_at"),
     .flags = LISTING_ALWAYS},
    {0},
};

const struct admin_module login_module = {
    .routes = {api_routes_login, api_routes_users, api_routes_logins, api_routes_keys},
    .commands = {commands_admins},
    .help_groups = {[HELP_ACCESS] = "admins"},
    .listings = admin_listings,
};
