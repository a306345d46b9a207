/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_ADMIN_BRIDGES_H
#define COVEY_BRIDGE_ADMIN_BRIDGES_H

/* Shows the state of bridges to operators, in alarms and metrics, and a lazy bridge its queue. */

#include "node/admin/kit/alarms.h"
#include "node/bridge/bridge_manager.h"

struct admin_env;
struct io;
struct node;
struct text;

extern const struct alarm_help bridge_alarms[];

void bridges_alarms_check(struct alarms *a, const struct bridge_manager *m, uint64_t wall_ms);
/* Raises an alarm for each queue on this node whose bridge is gone. */
void bridges_orphans_check(struct admin_env *env, uint64_t wall_ms);
/* Returns why the bridge with this client id passes no messages on, or JSON's null. */
json_t *bridges_why_part(const struct bridge_manager *m, struct bytes client_id);
void bridges_metrics_put(struct text *out, struct admin_env *env);
/* Returns how many messages a session has, after waiting for the worker that has it. */
uint32_t bridges_queue_length(struct io *io, const struct node *node, const char *client_id);
/* The same for the session of a bridge, on the admin thread. */
uint32_t bridges_queued_here(const struct admin_env *env, const char *name);

#endif
