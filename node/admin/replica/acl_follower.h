/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_ACL_FOLLOWER_H
#define COVEY_ADMIN_REPLICA_ACL_FOLLOWER_H

/* A node without HTTP has no shared tables. A user that it lacks is refused, but a missing ACL entry may be a
 * denial. So while authorization.built_in_database is in effect, such a node polls a peer for the text of the
 * cluster's ACL entries, and keeps a copy in its store.
 *
 *     request  {"acl": VERSION}       the version that this peer has sent before, or 0
 *     answer   200 {"version", "text"}; without "text" if the version is the same
 *              204 the peer is a follower itself;  503 the peer lacks the cluster's entries, so far
 *
 * The ACL is incomplete, and clients are told to try again, until a peer has sent the text or all expected
 * peers have turned out to have no tables. For a new node that wait has no limit. A node that has a copy
 * waits for REPLICA_HEAR_MS at most, and one that has run in a cluster without entries does not wait. */

#include "node/admin/env.h"

#include <jansson.h>

struct acl_follower;
struct peers;

/* For a node of a cluster that has no HTTP. */
struct acl_follower *acl_follower_new(struct admin_env *env, struct peers *peers);
void acl_follower_free(struct acl_follower *f); /* after peers_stop(); NULL is fine */
void acl_follower_on_link(struct acl_follower *f);
/* Answers a follower's request. */
void acl_follower_serve(const struct admin_env *env, const json_t *request,
                        void (*done)(void *arg, struct bytes answer), void *arg);

#endif
