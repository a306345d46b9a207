/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_COST_CENSUS_H
#define COVEY_ADMIN_COST_CENSUS_H

/* Runs a trial (state.h) on this node's connections, sessions and strangers. A replicated session counts once
 * in the cluster: its login and its publishes at the client's node, and its subscriptions and will at its
 * leader. */

#include "node/admin/cost/state.h"

/* Returns {"rows" (rows.h), "judged", "known", "unaffected": {LISTENER: connections}, "partitions",
 * "partitions_led", "partitions_moved"}, or NULL if this node cannot tell. Blocks the admin thread for up to
 * a good second, and each worker for a few milliseconds at a time. */
json_t *census_run(const struct admin_env *env, const struct trial_conf *conf);

#endif
