/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ADMIN_RULES_ENV_H
#define COVEY_RULES_ADMIN_RULES_ENV_H

#include "node/rules/sql/eval.h"

#include <jansson.h>

/* The time, the zone and a random number, for a rule that is tried. */
struct rule_env rules_env(void);

/* Parses JSON that the rule engine has written, for a response. Jansson refuses integers beyond 64 bits, so
 * these become strings. Returns NULL for invalid JSON. */
json_t *rules_json_load(struct arena *a, struct bytes text);

#endif
