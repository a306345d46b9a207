/* SPDX-License-Identifier: Apache-2.0 */
/* The modules that show what happens to clients and messages: topic metrics with slow subscribers, traces,
 * and "why" with refused clients and queues. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_watch[], api_routes_trace[], api_routes_why[], api_routes_refused[],
    api_routes_queue[];
extern const struct command commands_watch[], commands_trace[], commands_why[];

const struct admin_module topic_metrics_module = {
    .routes = {api_routes_watch},
    .commands = {commands_watch},
};

const struct admin_module trace_module = {
    .routes = {api_routes_trace},
    .commands = {commands_trace},
};

const struct admin_module why_module = {
    .routes = {api_routes_why, api_routes_refused, api_routes_queue},
    .commands = {commands_why},
};
