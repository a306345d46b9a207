/* SPDX-License-Identifier: Apache-2.0 */
/* The module of backups, exports and imports. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_backups[];
extern const struct command commands_transfer[], commands_backups[];

const struct admin_module backup_module = {
    .routes = {api_routes_backups},
    .commands = {commands_transfer, commands_backups},
};
