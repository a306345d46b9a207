/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_DEVICE_UNDO_H
#define COVEY_USERS_DEVICE_UNDO_H

/* Undoes a change of users, ACLs and switches. The undo finds the node whose log (undo_log.h) has the most of
 * the change, gets its pieces from there, the newest first, and makes a new change of them on this node:
 *
 *     {"undo_piece": {"id", "below"}}  ->  the bytes of undo_log_piece_get()
 *
 * What has changed again since stays as it is. */

#include "node/admin/api_call.h"
#include "node/admin/module.h"

#define DEVICE_CHANGE_LATEST "latest"

/* Answers a call whose first parameter is the id of a change, or DEVICE_CHANGE_LATEST. */
void device_undo_run(struct api_call *c);
/* Answers another node's request for a piece. False: the request is of another kind. */
bool device_undo_serve(struct admin_env *env, const struct peer_request *r);

#endif
