/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_NODES_STOP_PERMIT_H
#define COVEY_ADMIN_NODES_STOP_PERMIT_H

/* Decides whether a drained node may stop, so that nodes which say so can all stop together (decision 106).
 *
 *     NONE --- it is empty, and seems not to be needed ---> CLAIMED --- it is not needed ---> HELD
 *       ^------------------- it is needed --------------------'                                |
 *       '----------------------------------- the drain ends -----------------------------------'
 *
 * A draining node keeps asking all others for their state. It counts on no node that holds or claims a
 * permit, or does not answer. It claims before it asks, so of two nodes that claim together at least one sees
 * the other. If both do, they try again after pauses of random length. */

#include "node/admin/env.h"
#include "node/admin/kit/json.h"

/* A drain has begun or ended. */
void stop_permit_on_drain(struct admin_env *env, uint32_t clients_per_s);
/* Whether the sessions can do without this node's replicas. If not, the array `awaited` gets the names of the
 * nodes that it waits for: those that may stop, are down, or are behind. */
bool stop_permit_is_valid(const struct admin_env *env, json_t *awaited);

#endif
