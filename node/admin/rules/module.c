/* SPDX-License-Identifier: Apache-2.0 */
/* The module of rules, with their connectors, actions and sources. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_rules[], api_routes_resources[], api_routes_rule_editor[];
extern const struct command commands_rules[];

const struct admin_module rules_module = {
    .routes = {api_routes_rules, api_routes_resources, api_routes_rule_editor},
    .commands = {commands_rules},
};
