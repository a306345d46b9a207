/* SPDX-License-Identifier: Apache-2.0 */
/* The module of plugins, and of the built-in features that the dashboard shows beside them. */
#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/plugins/admin/watch_plugins.h"

extern const struct api_route api_routes_plugins[], api_routes_built_in[];
extern const struct command commands_plugins[];

static void plugins_module_tick(struct admin_env *env, uint64_t wall_ms)
{
    plugins_alarms(&env->alarms, env->conf.supervisor, wall_ms);
}

const struct admin_module plugins_module = {
    .routes = {api_routes_plugins, api_routes_built_in},
    .commands = {commands_plugins},
    .help_groups = {[HELP_INTEGRATION] = "plugins"},
    .alarms = {plugin_alarms},
    .tick = plugins_module_tick,
    .metrics_put = plugins_metrics_put,
};
