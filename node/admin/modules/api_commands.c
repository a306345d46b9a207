/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the commands in command/command_api.c, which only call routes of other modules. */
#include "node/admin/command.h"
#include "node/admin/module.h"

extern const struct command commands_api[];

const struct admin_module api_commands_module = {
    .commands = {commands_api},
};
