/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_HISTORY_SETTINGS_CHANGE_H
#define COVEY_HISTORY_SETTINGS_CHANGE_H

/* The rules and the costs of a change of `histories`, as members of struct setting_section. */

#include "node/schema/section.h"

extern const struct section_cost history_costs[];

void history_change_check(const struct admin_env *env, const struct member_change *change,
                          struct change_plan *plan);
void history_cost_count(const struct admin_env *env, const struct section_change *change, json_t *counts);
json_t *history_cost_text(size_t kind, const char *name, long long n);
/* Returns {NAME: the topic that this node records}. */
json_t *history_topics_report(const struct admin_env *env);

#endif
