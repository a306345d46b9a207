/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_EMQX_API_V4_HTTP_H
#define COVEY_EMQX_API_V4_HTTP_H

/* Serves /api/v4. A request needs the role of its target. Its calls run one after the other, and are
 * validated, sent to other nodes and audited like those of /api/v5. */

#include "node/admin/env.h"

struct evhttp_request;

/* The `http_take` of the module. */
bool v4_http_take(struct admin_env *env, struct evhttp_request *req, const char *path);

#endif
