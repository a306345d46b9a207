/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ADMIN_RULE_HEALTH_H
#define COVEY_RULES_ADMIN_RULE_HEALTH_H

/* The failures of a rule on this node, for the API, `covey ctl`, "why" and the log. */

#include "node/admin/kit/field.h"
#include "node/rules/admin/rule_registry.h"

extern const struct api_shape rule_failure_shape, rule_stall_shape;

/* Returns the last failures of the statement and the actions, newest first, in rule_failure_shape. */
json_t *rule_health_failures(const struct rule_registry *b, const struct rule_entry *r, const char *node);
/* Returns the actions of the rule whose messages wait because their server takes none, in rule_stall_shape.
 * Sets *queued to the number of messages that wait for any action of the rule. */
json_t *rule_health_stalls(const struct rule_registry *b, const struct rule_entry *r, const char *node,
                           uint64_t *queued);
/* Sorts failures, newest first, and keeps RULE_FAILURES_KEPT. Takes `failures`. */
json_t *rule_health_newest(json_t *failures);

/* Logs the newest failure of each rule that has failed since its last line, at most once in ten seconds for
 * a rule. Call every second. */
void rule_health_log(const struct rule_registry *b, struct log_sink *log, uint64_t mono_ms);

#endif
