/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_SOURCE_MANAGER_H
#define COVEY_RULES_CONNECTORS_SOURCE_MANAGER_H

/* Runs the sources of this node, which rules select with FROM "$sources/mqtt:NAME". It starts, replaces and
 * stops one mqtt_source for each enabled record.
 *
 * Not thread-safe: only the thread of the rule registry (node/rules/admin/rule_registry.h) calls it. */

#include "node/kit/job_assignment.h"
#include "node/rules/connectors/keys.h"
#include "node/rules/connectors/mqtt/mqtt_source.h"

struct source_manager;

/* `conf` is the template for all sources; its name, connector and parameters are ignored. */
struct source_manager *source_manager_new(const struct mqtt_source_conf *conf);
void source_manager_start(struct source_manager *s, struct writer *writer);
void source_manager_stop(struct source_manager *s); /* accepts NULL */
void source_manager_free(struct source_manager *s); /* call after stopping; accepts NULL */

/* Applies the current connectors and sources, both {"mqtt:NAME": record}. Takes references to the records. */
void source_manager_update(struct source_manager *s, const json_t *connectors, const json_t *sources);
/* Returns a new object {ID: true} of the sources that this node can connect. */
json_t *source_manager_ids(const struct source_manager *s);
/* Says which sources this node connects. None connects before the first call. */
void source_manager_assign(struct source_manager *s, const struct job_assignment *assignment);
/* Reports the problems of a source. Returns false if one is fatal. */
bool source_validate(const json_t *source, const json_t *connectors, struct schema_report *report);
/* Returns false if the source is not running; status->error then has the reason. */
bool source_manager_status_get(const struct source_manager *s, const char *id,
                               struct mqtt_source_status *status);
/* Restarts a source, which reconnects at once. */
void source_manager_restart(struct source_manager *s, const char *id);

#endif
