/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of the listeners, and of the configuration with the files that it names. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_listeners[], api_routes_configs[];
extern const struct command commands_listeners[], commands_reload[];

/* ---- listeners ---- */

const struct admin_module listeners_module = {
    .routes = {api_routes_listeners},
    .commands = {commands_listeners},
};

/* ---- the configuration and its files ---- */

const struct admin_module reload_module = {
    .routes = {api_routes_configs},
    .commands = {commands_reload},
};
