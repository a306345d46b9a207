/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_FIRST_CONTACT_H
#define COVEY_ADMIN_REPLICA_FIRST_CONTACT_H

/* A node that has never met another one does not know whether its cluster has a switch on
 * (switches/switch_table.h). It leaves new connections in the backlog of its listeners
 * (io_conf.defers_accept) until the other nodes have answered. It does not refuse them, because most clusters
 * use no switch.
 *
 * For the same reason the wait has a limit: the node cannot tell a new cluster from one out of reach. */

#include "node/admin/replica/others.h"

struct admin_env;

/* Call after answers and once a second: lets the listeners accept when the wait is over. */
void first_contact_poll(const struct list *others, struct admin_env *env);

#endif
