/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ADMIN_RECORDS_H
#define COVEY_RULES_ADMIN_RECORDS_H

/* Parses and validates the records of rules, connectors, actions and sources, for the configuration file, the
 * HTTP API and the rule registry alike. */

#include "node/admin/accounts/account_table.h"
#include "node/rules/connectors/keys.h"
#include "proto/base/log.h"

/* Maps ACCOUNT_RULE, ACCOUNT_CONNECTOR, ACCOUNT_ACTION or ACCOUNT_SOURCE to the kind of its records. */
enum record_kind record_kind_of(enum account_kind kind);

/* Parses one section of the configuration, a JSON text, into {id: normalized record}. The id of a resource is
 * TYPE:NAME, and its record gets a "type". Returns NULL if the section has the wrong shape. */
json_t *records_parse(enum record_kind kind, const char *text);
/* Reports the problems of one record. `connectors` is {"TYPE:NAME": record}. Returns false if a problem is
 * fatal. */
bool record_validate(enum record_kind kind, const char *id, const json_t *record, const json_t *connectors,
                     struct schema_report *report);
/* Reports the problems of one section of the configuration, whose own path is report->prefix.
 * `connectors_text` is the section of the connectors. */
void records_validate(enum record_kind kind, const char *text, const char *connectors_text,
                      struct schema_report *report);

/* Logs a warning for each value in `now` that is ignored or hardly meant, unless `before` had it too. Both
 * are {id: record}. */
void records_log_problems(struct log_sink *log, enum account_kind kind, const json_t *before,
                          const json_t *now);
/* Returns true if a change only switches a stored record off, which is allowed whatever mistakes it has. */
bool record_is_switched_off(const json_t *record, const json_t *before);

#endif
