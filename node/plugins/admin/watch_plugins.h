/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_ADMIN_WATCH_PLUGINS_H
#define COVEY_PLUGINS_ADMIN_WATCH_PLUGINS_H

/* Monitoring of plugins: their alarms and their metrics. */

#include "node/admin/kit/alarms.h"
#include "node/admin/kit/text.h"

struct admin_env;
struct supervisor;

extern const struct alarm_help plugin_alarms[];

/* Raises an alarm for each failed plugin, and one if this node has missed $CONTROL commands. */
void plugins_alarms(struct alarms *a, struct supervisor *sup, uint64_t wall_ms);
/* Writes the Prometheus metrics of each plugin. */
void plugins_metrics_put(struct text *out, struct admin_env *env);

#endif
