/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SSO_PROXY_LOGIN_H
#define COVEY_SSO_PROXY_LOGIN_H

/* Reads the person from the headers of a reverse proxy that has authenticated them. The headers count only
 * from a listed address, and only together with the proxy's secret. */

#include "node/admin/login/sso_conf.h"

struct evkeyvalq;

/* Returns true if the request has the header with the secret, right or wrong. */
bool proxy_login_is_attempted(const struct evkeyvalq *headers);
/* peer is the address of the TCP connection. Returns why the request is refused, in static memory, or NULL.
 * *out is to be ended in both cases. */
const char *proxy_login_read(const struct proxy_login_conf *conf, const struct evkeyvalq *headers,
                             const char *peer, struct sso_person *out);

#endif
