/* SPDX-License-Identifier: Apache-2.0 */
/* The module of bridges. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_bridges[];
extern const struct command commands_bridges[];

const struct admin_module bridges_module = {
    .routes = {api_routes_bridges},
    .commands = {commands_bridges},
};
