/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the databases and directories that have users of devices. */
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_user_sources[];

const struct admin_module user_sources_module = {
    .routes = {api_routes_user_sources},
};
