/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_SHUT_OUT_H
#define COVEY_USERS_SHUT_OUT_H

/* Finds the connected clients that a switch (switch_file.h) would shut out. */

#include "node/users/switch_file.h"
#include "node/watch/inspect.h"

struct admin_env;
struct shut_out;

/* A snapshot of this node's listeners, for shut_out_has(). The caller frees it with free(). */
struct shut_out *shut_out_new(struct admin_env *env, enum device_switch s);
/* For authentication: would this connected client be refused next time? A wrong password cannot be foreseen.
 * For authorization: is there no ACL entry for it? */
bool shut_out_has(const struct shut_out *o, const struct inspect_session *s);

#endif
