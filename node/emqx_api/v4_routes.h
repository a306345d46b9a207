/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_EMQX_API_V4_ROUTES_H
#define COVEY_EMQX_API_V4_ROUTES_H

/* Finds the route of a path below /api/v4. */

#include "node/emqx_api/v4_request.h"

extern const struct v4_route v4_routes_mqtt[], v4_routes_clients[], v4_routes_nodes[], v4_routes_access[];

/* Gives a request of zeros its route and the parameters of its path. Without a route it gets a response: the
 * list of routes for the root, and else a 404 that names the nearest route. */
void v4_route_find(struct v4_request *r, enum api_method method, const char *path);

#endif
