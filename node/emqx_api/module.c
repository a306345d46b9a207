/* SPDX-License-Identifier: Apache-2.0 */
/* The module for programs that were written for EMQX: /api/v4, and the emqx_* series for Prometheus. */
#include "node/admin/module.h"

#include "node/admin/http.h"
#include "node/emqx_api/v4_http.h"

extern const struct http_route http_routes_prometheus[];

const struct admin_module emqx_api_module = {.http_routes = http_routes_prometheus,
                                             .http_take = v4_http_take};
