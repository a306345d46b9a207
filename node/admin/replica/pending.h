/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_PENDING_H
#define COVEY_ADMIN_REPLICA_PENDING_H

/* Names the nodes that may lack a change of the shared data, for `covey ctl` and the API. */

#include "node/admin/replica/replica.h"

/* Calls fn for each other node of the cluster whose state is not TABLES_PEER_CONFIRMED. */
void pending_each(const struct admin_env *env,
                  void (*fn)(void *arg, const char *node, enum tables_peer_state state), void *arg);

/* Waits until the other nodes have confirmed all changes so far, or cannot. done gets a JSON array with the
 * names of the latter, and may be called at once. */
void pending_ask(const struct admin_env *env, void (*done)(void *arg, const json_t *nodes), void *arg);

#endif
