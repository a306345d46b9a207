/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CHANGE_PLAN_H
#define COVEY_APP_CHANGE_PLAN_H

/* Applies all rules to a change of the configuration. The ways of changing differ only in what they do with a
 * refusal (docs/internals/settings.md). The caller ends each plan with change_plan_fini(). */

#include "node/app/change/candidate.h"
#include "node/app/generation.h"

struct admin_env;

/* For a change of cluster settings. `request` has the node's `boot`, `now` and `env`. */
struct change_plan plan_of_change(const struct admin_env *env, struct candidate_request request,
                                  const struct config_change *change);
struct change_plan plan_of_reload(const struct admin_env *env, const struct generation *now,
                                  const struct generation *next);

#endif
