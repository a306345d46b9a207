/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/admin/watch_plugins.h"

#include "node/admin/env.h"
#include "node/admin/metrics/exposition.h"
#include "node/plugins/supervisor/supervisor.h"
#include "proto/base/check.h"

#include <string.h>

enum { ALARM_PLUGIN, ALARM_PLUGIN_COMMANDS };
const struct alarm_help plugin_alarms[] = {
    [ALARM_PLUGIN] =
        {
            "Plugins",
            "plugin/PLUGIN",
            LEVEL_WARNING,
            "A plugin has crashed, hangs or cannot be loaded, or an ExHook server is unreachable. The "
            "plugin's on_failure decides about clients meanwhile.",
            "Read the error and the last log lines in `covey ctl plugins show PLUGIN`. The node restarts the "
            "plugin by itself, with a backoff of up to 30 seconds.",
        },
    [ALARM_PLUGIN_COMMANDS] =
        {
            "Plugins",
            "plugin_commands",
            LEVEL_WARNING,
            "This node was offline while plugins on other nodes received commands on $CONTROL topics, so its "
            "plugins may have outdated data.",
            "Copy the plugin's data file from another node, and run `covey ctl plugins restart PLUGIN`.",
        },
    {0},
};

void plugins_alarms(struct alarms *a, struct supervisor *sup, uint64_t wall_ms)
{
    struct plugin_info p;
    if (supervisor_has_missed_commands(sup))
        alarm_on(a, wall_ms, &plugin_alarms[ALARM_PLUGIN_COMMANDS], NULL,
                 "This node was away when plugins of others took commands: copy their files, and covey ctl "
                 "plugins restart");
    for (uint32_t i = 0; supervisor_info(sup, i, &p); i++) {
        if (p.state != PLUGIN_FAILED)
            continue;
        alarm_on(a, wall_ms, &plugin_alarms[ALARM_PLUGIN], p.name, "The plugin %s does not run: %s", p.name,
                 p.error);
    }
}

void plugins_metrics_put(struct text *out, struct admin_env *env)
{
    static const struct exposition_column columns[] = {
        {"covey_plugin_running", NULL, "1 while the plugin runs."},
        {"covey_plugin_asked_total", NULL, "Questions to the plugin."},
        {"covey_plugin_denied_total", NULL, "Questions that it answered with no."},
        {"covey_plugin_changed_total", NULL, "Messages that it has changed."},
        {"covey_plugin_failed_total", NULL, "Questions that it did not answer."},
        {"covey_plugin_restarts_total", NULL, "Times that it was started again."},
    };
    struct exposition_table t = {.label = "name", .columns = columns, .columns_n = array_len(columns)};
    struct plugin_info p;
    for (uint32_t i = 0; supervisor_info(env->conf.supervisor, i, &p); i++) {
        const uint64_t v[] = {p.state == PLUGIN_RUNNING, p.asked, p.denied, p.changed, p.failed, p.restarts};
        memcpy(exposition_row_add(&t, p.name), v, sizeof v);
    }
    exposition_table_put(out, &t);
}
