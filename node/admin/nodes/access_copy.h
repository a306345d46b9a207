/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_NODES_ACCESS_COPY_H
#define COVEY_ADMIN_NODES_ACCESS_COPY_H

/* The ACL file, the password files and the keys that go with them, which a node copies from a member when it
 * joins. It keeps them in a folder of its data directory. The index there is a source of the configuration
 * (node/app/config/config_membership.h): {KEY: its value, or the names of its files in the folder}. */

#include "node/admin/env.h"
#include "node/admin/kit/json.h"

#define ACCESS_COPY_FOLDER "cluster_access"
#define ACCESS_COPY_INDEX  ACCESS_COPY_FOLDER "/keys.json"
#define ACCESS_COPY_ORIGIN "copied by covey cluster join"
/* While the data directory has this file, the node admits no client (access_wait.c). */
#define ACCESS_AWAITED_FILE "cluster_access_awaited"

/* Whether this node would take the key from a member: it is one of those above, and has its default. */
bool access_copy_wants(const struct admin_env *env, const char *key);
/* A member's offer: {KEY: its value, or the contents of its files in base64}. It leaves out cluster settings
 * and switches, which reach a new node anyway. */
json_t *access_copy_offer(const struct admin_env *env);
/* Stores the wanted keys of an offer that are also keys of `lacks`, and reloads. If that fails, it logs why,
 * and the configuration stays as it was. */
void access_copy_take(struct admin_env *env, const char *member, const json_t *offer, const json_t *lacks);

#endif
