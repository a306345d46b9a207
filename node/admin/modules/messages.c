/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of published, retained and delayed messages. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_retained[], api_routes_publish[], api_routes_topic_rules[],
    api_routes_delayed[];
extern const struct command commands_retainer[], commands_delayed[];

const struct admin_module messages_module = {
    .routes = {api_routes_retained, api_routes_publish, api_routes_topic_rules},
    .commands = {commands_retainer},
};

const struct admin_module delayed_module = {
    .routes = {api_routes_delayed},
    .commands = {commands_delayed},
};
