/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_NODES_SINGLE_POINTS_H
#define COVEY_ADMIN_NODES_SINGLE_POINTS_H

/* Finds what only one node of a cluster can do, so that its loss would end it: take devices, or run a bridge.
 */

#include "node/admin/env.h"

/* Whether the listener runs, at an address that other machines can reach. */
bool listener_is_reachable(const struct io_listener_info *l);
/* Whether this node has such a listener. */
bool node_takes_devices(const struct admin_env *env);

#endif
