/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_API_H
#define COVEY_ADMIN_API_API_H

/* The HTTP API below /api/v5: see, and steer, a node and its cluster. Calls are tables (route.h). A call is
 * answered for all nodes: this one runs its part and asks the others for theirs, and says in the header
 * Covey-Missing, and in the answer where there is a place, who did not answer.
 *
 * Who asks is known by a token of POST /login or by an API key (Basic). Nothing is done for the sake of a
 * cookie, so no other site can act through a browser; what a browser sends on its own for another site is
 * refused besides. */

#include "node/admin/env.h"

struct api;
struct evhttp_request;

struct api *api_new(struct admin_env *env);
/* Before the connections are freed; requests under way are dropped. NULL is fine. */
void api_free(struct api *a);

/* Takes a request whose path belongs to the API; false: it does not. It is answered later. */
bool api_take(struct api *a, struct evhttp_request *req, const char *path);
/* Answers a request of another node, for peers.h. ctx is the API. */
void api_serve(void *ctx, struct bytes request, void (*done)(void *arg, struct bytes answer), void *arg);

#endif
