/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_PRESENCE_H
#define COVEY_ADMIN_PRESENCE_H

/* While a partition changes its leader, no node has its sessions, or their clients are not attached yet. So a
 * node that does not find a client also says what it has of that client. The asking node ORs these bits, and
 * repeats the request until "not found" is certain. */

#include "node/admin/env.h"

/* These values go between nodes. */
enum presence {
    PRESENCE_LEADER = 1,   /* the node leads the client's partition */
    PRESENCE_EDGE = 2,     /* the client is connected to the node */
    PRESENCE_ATTACHED = 4, /* the node has the session, and the client's connection has reached it */
    PRESENCE_CERTAIN = PRESENCE_LEADER | PRESENCE_ATTACHED, /* also of a node that does not say */
};

enum { PRESENCE_PAUSE_MS = 50, PRESENCE_WAIT_MS_MAX = 5000 };

/* The bits of this node. Call it before the client is looked up. */
unsigned presence_get(const struct admin_env *env, struct bytes client_id);
/* Call it after the lookup has failed. The bits that held for the time of the lookup. */
unsigned presence_confirm(const struct admin_env *env, struct bytes client_id, unsigned before);
/* Whether a request that began at `since_ms` (monotonic) may still wait for a partition's new leader. */
bool presence_expects_leader(const struct admin_env *env, uint64_t since_ms);
/* Whether to repeat a request that began at `since_ms` (monotonic), given the bits of all nodes. */
bool presence_is_unsettled(const struct admin_env *env, unsigned all, uint64_t since_ms);

#endif
