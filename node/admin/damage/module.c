/* SPDX-License-Identifier: Apache-2.0 */
/* The module of damage in the node's own store. */
#include "node/admin/damage/damage.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_damage[];

static void damage_module_tick(struct admin_env *env, uint64_t wall_ms)
{
    (void)wall_ms;
    damage_tick(env->damage);
}

const struct admin_module damage_module = {
    .routes = {api_routes_damage},
    .tick = damage_module_tick,
};
