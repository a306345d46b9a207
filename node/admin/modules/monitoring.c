/* SPDX-License-Identifier: Apache-2.0 */
/* The modules that show the node itself: its status, statistics, health, load and timeline. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_nodes[], api_routes_stats[], api_routes_alarms[],
    api_routes_health[], api_routes_timeline[];
extern const struct command commands_node[], commands_alarms[], commands_overload[];

/* ---- status ---- */

const struct admin_module node_module = {
    .routes = {api_routes_nodes},
    .commands = {commands_node},
};

/* ---- statistics, and the samples of the dashboard's charts ---- */

const struct admin_module stats_module = {
    .routes = {api_routes_stats},
};

/* ---- health and alarms ---- */

const struct admin_module health_module = {
    .routes = {api_routes_alarms, api_routes_health},
    .commands = {commands_alarms},
};

/* ---- overload protection ---- */

const struct admin_module overload_module = {
    .commands = {commands_overload},
};

/* ---- the timeline ---- */

const struct admin_module timeline_module = {
    .routes = {api_routes_timeline},
};
