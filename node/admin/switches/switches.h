/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SWITCHES_SWITCHES_H
#define COVEY_ADMIN_SWITCHES_SWITCHES_H

/* Keeps the switches of switch_file.h the same on all nodes, and tells whom they would shut out. A change
 * goes to every node that answers. A node that was away, or has joined, takes the latest change from the
 * others. */

#include "node/admin/switches/switch_file.h"
#include "node/watch/inspect.h"

struct admin_env;
struct api;

/* Asks the other nodes for their switches, unless that is under way. */
void switches_pull(struct api *a);

struct shut_out;
/* A snapshot of this node's listeners, for shut_out_has(). The caller frees it with free(). */
struct shut_out *shut_out_new(struct admin_env *env, enum device_switch s);
/* For authentication: would this connected client be refused next time? A wrong password cannot be foreseen.
 * For authorization: is there no ACL entry for it? */
bool shut_out_has(const struct shut_out *o, const struct inspect_session *s);

#endif
