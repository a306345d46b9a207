/* SPDX-License-Identifier: Apache-2.0 */
/* The module of damage in the node's own store. */
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_damage[];

const struct admin_module damage_module = {
    .routes = {api_routes_damage},
};
