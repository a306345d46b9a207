/* SPDX-License-Identifier: Apache-2.0 */
/* The module of damage in the node's own store. */
#include "node/damage/damage.h"
#include "node/admin/health/alarm_help.h"
#include "node/admin/health/health.h"
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "proto/base/clock.h"
#include "storage/disk_read.h"

extern const struct api_route api_routes_damage[];

enum { OUTAGE_ALARM_MS = 60000 };

static const struct alarm_help disk_alarms[] = {
    {
        "Disk and process",
        "disk_read_error",
        LEVEL_WARNING,
        "The disk has failed to read a file of a store. A bad block counts as damage, which a cluster "
        "repairs. "
        "Nothing is given up while the disk fails as a whole.",
        "Check the disk with `dmesg` and `smartctl`, and replace it. After a bad block, the alarm lasts "
        "until "
        "the node is restarted.",
    },
    {0},
};

static void read_errors_judge(struct health *h)
{
    const struct disk_errors errors = disk_errors_get();
    const struct health_finding f = {.alarm = disk_alarms};
    if (errors.outage_ms && mono_ms() - errors.outage_ms < OUTAGE_ALARM_MS)
        health_add(h, f, "The disk has failed as a whole in the last minute. Check it and its connection");
    else if (errors.bad_blocks)
        health_add(h, f, "The disk has read errors: check or replace it. Bad blocks: %u, the last in %s",
                   errors.bad_blocks, errors.path);
}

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
    read_errors_judge(h);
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
    .alarms = {disk_alarms},
    .tick = damage_module_tick,
    .judge = damage_judge,
    .tables = {.on_peer_whole = damage_on_peer_whole},
    .prepare = damage_prepare,
    .ready = damage_ready,
    .finish = damage_finish,
};
