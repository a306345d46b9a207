/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_HTTP_START_HOLD_H
#define COVEY_ADMIN_HTTP_START_HOLD_H

/* A member that starts may still have API keys and logins that the cluster has deleted. So requests that need
 * them wait until it has heard its peers, as MQTT connections do. */

struct api;
struct evhttp_request;
struct start_hold;

/* serve(req, arg) is called for each request whose wait is over. */
struct start_hold *start_hold_new(struct api *api, void (*serve)(struct evhttp_request *req, void *arg));
/* Free the hold before its connections are closed. NULL is fine. */
void start_hold_free(struct start_hold *h);
/* Returns true if the request waits, or is refused because too many do. */
bool start_hold_take(struct start_hold *h, struct evhttp_request *req, const char *path, void *arg);

#endif
