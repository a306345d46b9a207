/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of clients, their subscriptions, and bans. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_clients[], api_routes_subs[], api_routes_groups[],
    api_routes_backlog[], api_routes_banned[];
extern const struct command commands_clients[], commands_topics[], commands_shared_groups[], commands_bans[];

/* ---- clients and sessions ---- */

const struct admin_module clients_module = {
    .routes = {api_routes_clients},
    .commands = {commands_clients},
};

/* ---- subscriptions ---- */

const struct admin_module subscriptions_module = {
    .routes = {api_routes_subs},
    .commands = {commands_topics},
};

/* ---- shared subscriptions ---- */

const struct admin_module shared_groups_module = {
    .routes = {api_routes_groups, api_routes_backlog},
    .commands = {commands_shared_groups},
};

/* ---- bans ---- */

const struct admin_module bans_module = {
    .routes = {api_routes_banned},
    .commands = {commands_bans},
};
