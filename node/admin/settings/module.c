/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the cluster settings, and of drift between the nodes' configurations. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_settings[], api_routes_drift[];
extern const struct command commands_settings[];

const struct admin_module settings_module = {
    .routes = {api_routes_settings, api_routes_drift},
    .commands = {commands_settings},
};
