/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_CATCH_UP_H
#define COVEY_ADMIN_REPLICA_CATCH_UP_H

/* Decides whether this node has the cluster's users and ACL entries of devices, and sets the state of the
 * registry (enum registry_state), by which the node tells clients to try again.
 *
 * A node is behind from its start until it has fetched what each linked peer has. A node without any records
 * is filling while it fetches, also when it joins later. The wait for a peer ends after REPLICA_HEAR_MS
 * without progress, but a node keeps filling until it has all records of at least one peer, and a newcomer
 * keeps waiting (newcomer.h). */

#include "node/admin/replica/home.h"
#include "node/admin/replica/newcomer.h"

/* Call with each answer of a peer, after device_sync_take(). */
void catch_up_on_answer(struct other *o, struct devices *d, const json_t *answer, enum home_rank rank);
/* Call after answers and once a second: makes the registry current when no peer is waited for any more. */
void catch_up_poll(struct newcomer *n, const struct list *others, struct admin_env *env, struct devices *d);

#endif
