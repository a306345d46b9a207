/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_ACCESS_TRIAL_H
#define COVEY_APP_ACCESS_TRIAL_H

/* Describes two configurations for a trial of the known clients (node/admin/cost/state.h), and runs it. */

#include "node/app/generation.h"

struct admin_env;

/* Implements admin_conf.clients_try. `next` is NULL if the change leaves the configuration as it is. */
struct json_t *access_trial_run(const struct admin_env *env, const struct generation *now,
                                const struct generation *next, const struct json_t *change);

#endif
