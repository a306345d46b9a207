/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_NODES_NODE_CONTROL_H
#define COVEY_ADMIN_NODES_NODE_CONTROL_H

/* Drains this node, and forgets others, for `covey ctl` and the API. A function that can fail returns why, as
 * a static sentence, or NULL. */

#include "node/admin/env.h"

enum { DRAIN_RATE_MAX = 1000000 };

struct node_drain {
    uint32_t rate; /* clients a second; 0 ends the drain */
    bool gives_copies;
    uint32_t delay_ms; /* out: for so long the node serves on, so that load balancers notice */
};
const char *node_drain_set(struct admin_env *env, struct node_drain *d);
/* Whether another node takes clients. */
bool node_has_successor(const struct mesh_info *info);
enum node_drain_state { NODE_SERVING, NODE_DRAINING, NODE_DRAINING_LAST /* without a successor */ };
enum node_drain_state node_drain_state(const struct admin_env *env);

/* `who` is a name or an id. *is_unknown tells that the cluster has no such node. */
const char *node_forget(struct admin_env *env, const char *who, bool *is_unknown);

#endif
