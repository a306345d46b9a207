/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CHANGE_COSTS_H
#define COVEY_APP_CHANGE_COSTS_H

/* Counts what the next configuration costs in the modules' sections, and in client ids that it reserves. */

#include "node/admin/env.h"
#include "node/app/generation.h"

/* Returns counts in the form of node/admin/settings/cost_count.h. */
json_t *change_costs_count(const struct admin_env *env, const struct generation *now,
                           const struct generation *next);
/* Adds a warning for each such cost. */
void change_costs_warn(const struct admin_env *env, const struct generation *now,
                       const struct generation *next, struct change_plan *plan);

#endif
