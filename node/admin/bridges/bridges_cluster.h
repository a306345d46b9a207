/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_BRIDGES_CLUSTER_H
#define COVEY_ADMIN_BRIDGES_CLUSTER_H

/* Decides which node of a cluster runs a bridge: among the live nodes that have it and are not being drained,
 * the one with the lowest name. A node with bridges asks the others once a second:
 *
 *     {"bridges": [the names of its idle lazy bridges]}
 *     {"bridges": {NAME: true, ...}, "queued": {NAME: the messages of its session on that node, ...}}
 *
 * A node that gives no such answer, as one of version 0.2.0, is taken to have every bridge. */

#include "node/admin/env.h"
#include "node/admin/kit/json.h"

/* Call once a second. */
void bridges_cluster_tick(struct admin_env *env);
/* Call when no request to another node is under way any longer. */
void bridges_cluster_stop(struct admin_env *env);
void bridges_cluster_serve(const struct admin_env *env, const json_t *request,
                           void (*done)(void *arg, struct bytes answer), void *arg);

#endif
