/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_BRIDGE_MANAGER_H
#define COVEY_BRIDGE_BRIDGE_MANAGER_H

/* Runs the bridges of the configuration. Not thread-safe: after the start only the admin thread calls it. */

#include "node/bridge/bridge.h"
#include "node/kit/job_assignment.h"

struct bridge_manager;

/* `cluster_name` is NULL for a single node, which owns its bridges from the start. env->site is ignored. */
struct bridge_manager *bridge_manager_new(const struct bridge_env *env, const char *cluster_name);
/* Stops all bridges. Call it while the workers still run. Accepts NULL. */
void bridge_manager_free(struct bridge_manager *m);

/* Applies the valid JSON text of the key `bridges`. Unchanged bridges keep their connections. When this
 * returns on the owner, the messages for new bridges are being queued. The queues of bridges that are removed
 * or disabled expire after `orphan_expiry_s`. */
void bridge_manager_update(struct bridge_manager *m, const char *json, uint32_t orphan_expiry_s);
/* Takes {NAME: the shared entries of former_topics.h}, for the bridges that start from now on. */
void bridge_manager_former_set(struct bridge_manager *m, json_t *by_name);
/* Restarts the bridges that have started with other shared entries. */
void bridge_manager_former_apply(struct bridge_manager *m);
/* Says which bridges this node connects. Call it regularly: it also frees the bridges that have ended. */
void bridge_manager_assign(struct bridge_manager *m, const struct job_assignment *assignment);
/* See bridge_queue_report(). */
void bridge_manager_queue_report(struct bridge_manager *m, const char *name, uint32_t length);
/* Returns the name and status of the i-th bridge, or NULL past the last one. */
const char *bridge_manager_status_at(const struct bridge_manager *m, size_t i, struct bridge_status *status);
/* Returns the settings of a bridge, which last until the next update, or NULL. */
const json_t *bridge_manager_record(const struct bridge_manager *m, struct bytes name);
const struct bridge_env *bridge_manager_env(const struct bridge_manager *m);

#endif
