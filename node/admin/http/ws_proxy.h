/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_HTTP_WS_PROXY_H
#define COVEY_ADMIN_HTTP_WS_PROXY_H

/* MQTT over WebSocket at /mqtt of the dashboard's port, for administrators who have logged in. A browser can
 * set no header on a WebSocket, so it offers its token as the subprotocol "bearer.TOKEN", beside "mqtt". The
 * proxy checks the login, passes the upgrade to the node's internal listener, and then copies bytes both
 * ways. The connection ends within a second of the login. Admin thread only. */

struct api;
struct evhttp_request;
struct ws_proxy;

enum { WS_PROXY_CONNS_MAX = 16 };

struct ws_proxy *ws_proxy_new(struct api *api);
/* Ends the connections. Call it before the API and the HTTP server are freed. Accepts NULL. */
void ws_proxy_free(struct ws_proxy *p);
/* Returns true if the proxy has taken over the request's connection, and false if it has sent a refusal. */
bool ws_proxy_take(struct ws_proxy *p, struct evhttp_request *req);

#endif
