/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_ADMIN_BRIDGES_CLUSTER_H
#define COVEY_BRIDGE_ADMIN_BRIDGES_CLUSTER_H

/* Tells this node's bridges and MQTT sources which of them are to connect (node/admin/job_owners.h). One
 * request serves both kinds, and also fetches the queue lengths that start a lazy bridge:
 *
 *     {"bridges": [the names of the asker's idle lazy bridges]}
 *     {"bridges": {NAME: true, ...}, "sources": {ID: true, ...},
 *      "queued": {NAME: the messages of its session on that node, ...}}
 *
 * Version 0.3.0 answers without "sources", and earlier versions do not know the request. */

#include "node/admin/env.h"
#include "node/admin/kit/json.h"

/* Call once a second. */
void bridges_cluster_tick(struct admin_env *env);
/* Call when no request to another node is under way any longer. */
void bridges_cluster_stop(struct admin_env *env);
void bridges_cluster_serve(const struct admin_env *env, const json_t *request,
                           void (*done)(void *arg, struct bytes answer), void *arg);

#endif
