/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_NODES_REBALANCE_H
#define COVEY_ADMIN_NODES_REBALANCE_H

/* Evens out the connections of the nodes. A plan has a row for each node:
 *
 *     {"node", "connections", "draining", "address", "disconnect", "accept"}
 *
 * A node disconnects as many clients as its row says, at a fixed rate, and then stops. It sends MQTT 5
 * clients to the addresses of the nodes that are to accept some. */

#include "node/admin/env.h"
#include "node/admin/kit/json.h"

enum { REBALANCE_RATE_MAX = 10000 };

struct rebalance;
/* Its state is the last rebalance; NULL if this node has had no part in that. */
extern const struct admin_module cluster_module;

/* Adds "disconnect" and "accept" to the rows, and returns how many clients move. */
int64_t rebalance_plan(json_t *rows);

/* Returns NULL if the plan has nothing for this node. Copies the rows. */
struct rebalance *rebalance_new(struct admin_env *env, const json_t *rows, uint32_t clients_per_s);
void rebalance_free(struct rebalance *r); /* ends it; NULL is fine */
/* The clients that are still to be disconnected. NULL is fine. */
uint32_t rebalance_left(const struct rebalance *r);

#endif
