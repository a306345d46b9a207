/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_ACTION_RECORD_H
#define COVEY_RULES_CONNECTORS_ACTION_RECORD_H

/* Validates the records of connectors and actions, and compiles an action for the rule engine. */

#include "node/rules/connectors/connector.h"
#include "node/rules/connectors/keys.h"

/* Report the problems of a record: those that its table of keys shows, and those that its type finds. They
 * return false if one is fatal. */
bool connector_validate(const json_t *connector, struct schema_report *report);
bool action_validate(const json_t *action, const json_t *connectors, struct schema_report *report);

/* Writes the id of an action's i-th fallback action into `id` and returns it. Returns NULL past the last
 * one. */
const char *action_fallback_id(const json_t *action, size_t i, char id[ACTION_ID_MAX + 1]);

/* Compiles an action. A stored record has not been validated by this version, and may come from an imported
 * file, so its fatal problems are looked for here too. */
struct action *action_make(const char *id, const json_t *record, const json_t *connectors, struct backlog *b,
                           char error[CONNECTOR_ERROR_MAX]);

#endif
