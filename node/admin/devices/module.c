/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of the users and ACL entries of devices, and of the switches that put them in force. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_devices[], api_routes_device_rules[], api_routes_switches[];
extern const struct command commands_acl[], commands_devices[];

/* ---- the ACL ---- */

const struct admin_module acl_module = {
    .commands = {commands_acl},
};

/* ---- users ---- */

const struct admin_module users_module = {
    .routes = {api_routes_devices, api_routes_device_rules, api_routes_switches},
    .commands = {commands_devices},
};
