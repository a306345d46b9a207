/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of authentication: of clients, and of the people and programs that use the API. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_login[], api_routes_users[], api_routes_logins[], api_routes_keys[];
extern const struct command commands_auth[], commands_admins[];

/* ---- clients ---- */

const struct admin_module auth_module = {
    .commands = {commands_auth},
};

/* ---- users of the dashboard, and API keys ---- */

const struct admin_module login_module = {
    .routes = {api_routes_login, api_routes_users, api_routes_logins, api_routes_keys},
    .commands = {commands_admins},
};
