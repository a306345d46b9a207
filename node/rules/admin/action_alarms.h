/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ADMIN_ACTION_ALARMS_H
#define COVEY_RULES_ADMIN_ACTION_ALARMS_H

/* The alarms about actions of rules. The admin thread evaluates them together with the node's other
 * alarms. */

#include "node/admin/kit/alarms.h"

struct rule_registry;

extern const struct alarm_help action_alarms[];

/* Raises the alarm action_waits/ID for each action that has queued messages and whose server has accepted
 * nothing for 30 s, action_deleted/ID for each deleted action that has queued messages, and
 * connector_unsupported/ID for each enabled connector of a type that this build lacks.
 */
void action_alarms_check(struct alarms *a, struct rule_registry *b, uint64_t wall_ms);

#endif
