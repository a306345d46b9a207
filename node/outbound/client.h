/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_OUTBOUND_CLIENT_H
#define COVEY_OUTBOUND_CLIENT_H

/* Connects to a connector's server through libcurl, for HTTP and as a raw TCP or TLS stream. Name resolution,
 * timeouts, TLS options and the refusal of link-local addresses are applied here. */

#include "node/outbound/outbound.h"

#include <curl/curl.h>

enum { CLIENT_RESPONSE_MAX = 150, CLIENT_RETRY_AFTER_S_MAX = 3600 };

/* Checks the connector's "proxy", which may be absent. */
bool client_proxy_validate(const json_t *connector, char error[CONNECTOR_ERROR_MAX]);
/* Returns true if connections go through the connector's "proxy". A link-local server is not handed to a
 * proxy unless it is permitted: the direct connection is then refused. */
bool client_uses_proxy(const struct connector_conf *conf);
/* Returns the pause that the last response asks for in Retry-After, or 0. */
uint32_t client_retry_after_ms(CURL *e);

/* Resets a handle and sets the options that all requests of the connector share. The caller sets the URL.
 * `conf` must outlive the use of the handle. */
void client_prepare(CURL *e, const struct connector_conf *conf);

/* The first bytes of a response body, for error messages. */
struct client_response {
    char text[CLIENT_RESPONSE_MAX + 1];
    size_t n, max;
};
/* Makes the next transfer keep at most `max` bytes of the response body in `a`, NUL-terminated. */
void client_response_capture(CURL *e, struct client_response *a, size_t max);

/* Opens a raw connection: TCP for an http:// URL, TLS for https://. Returns NULL and fills `error` on
 * failure. */
CURL *client_connect_url(const struct connector_conf *conf, const char *url, char error[CONNECTOR_ERROR_MAX]);
/* Opens a raw connection to the connector's "server", with TLS if "ssl.enable" is set. `port` and `tls_port`
 * are the default ports. */
CURL *client_connect_server(const struct connector_conf *conf, uint16_t port, uint16_t tls_port,
                            char error[CONNECTOR_ERROR_MAX]);
/* Writes all bytes within the request timeout. After false the caller must close the connection. */
bool client_write(CURL *e, const struct connector_conf *conf, struct bytes b);
/* Reads at least one byte. Returns 0 on a timeout, on a closed connection, or when the connector is
 * stopping. */
size_t client_read(CURL *e, const struct connector_conf *conf, uint8_t *p, size_t n, uint32_t timeout_ms);
/* Returns true if an idle connection is readable: the server has closed it or sent something unasked. */
bool client_is_stale(CURL *e);

#endif
