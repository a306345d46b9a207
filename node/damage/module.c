/* SPDX-License-Identifier: Apache-2.0 */
/* The module of damage in the node's own store. */
#include "node/damage/damage.h"
#include "node/admin/health/alarm_help.h"
#include "node/admin/health/health.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_damage[];

static void damage_module_tick(struct admin_env *env, uint64_t wall_ms)
{
    (void)wall_ms;
    damage_tick(env->damage);
}

static void damage_judge(struct admin_env *env, struct health *h)
{
    const uint32_t count = damage_count(env->damage);
    const unsigned closes = env->closes;
    const struct health_finding f = {.alarm = &health_alarms[ALARM_STORE_DAMAGED],
                                     .not_ready = closes & CLOSES_CLIENTS ? "its store is damaged" : NULL};
    if (closes & CLOSES_CLIENTS)
        health_add(
            h, f,
            "A damaged record may restrict access, so this node refuses all clients. covey ctl storage "
            "damage lists it, and covey ctl storage drop-damaged gives it up");
    else if (closes)
        health_add(
            h, f,
            "A damaged record may restrict access, so this node refuses all calls of the API. covey ctl "
            "storage damage lists it, and covey ctl storage drop-damaged gives it up");
    else if (count)
        health_add(
            h, f,
            "Damaged records or pages were found in the store: %u. covey ctl storage damage lists them, "
            "and covey ctl storage drop-damaged gives them up",
            count);
}

static void damage_on_peer_whole(struct admin_env *env, const struct node_id *peer, bool is_last_peer)
{
    damage_on_tables(env->damage, peer, is_last_peer);
}

static void damage_prepare(struct admin_env *env)
{
    env->damage = damage_new(env);
}

static void damage_ready(struct admin_env *env)
{
    damage_start(env->damage);
}

static void damage_finish(struct admin_env *env)
{
    damage_free(env->damage);
}

const struct admin_module damage_module = {
    .routes = {api_routes_damage},
    .tick = damage_module_tick,
    .judge = damage_judge,
    .tables = {.on_peer_whole = damage_on_peer_whole},
    .prepare = damage_prepare,
    .ready = damage_ready,
    .finish = damage_finish,
};
