/* SPDX-License-Identifier: Apache-2.0 */
/* The module of single sign-on. */
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_sso[];

const struct admin_module sso_module = {
    .routes = {api_routes_sso},
};
