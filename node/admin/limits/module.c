/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the limits for users and addresses. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_limits[];
extern const struct command commands_limits[];

const struct admin_module limits_module = {
    .routes = {api_routes_limits},
    .commands = {commands_limits},
};
