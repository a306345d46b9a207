/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_BARE_API_H
#define COVEY_ADMIN_API_BARE_API_H

/* The API of a node without HTTP. It has no users, keys or shared tables, but serves the calls that need only
 * the node: to `covey ctl`, and to other nodes, whose clients may have their sessions here. */

#include "node/admin/api_call.h"

/* Sets env->bare_api, and in a cluster answers other nodes from now on. */
void bare_api_start(struct admin_env *env);
void bare_api_stop(struct admin_env *env); /* without one it does nothing */
bool bare_api_has(const struct api_route *route);

/* Returns the node's API, whole or bare. */
static inline struct api *admin_api(const struct admin_env *env)
{
    return env->api ? env->api : env->bare_api;
}

#endif
