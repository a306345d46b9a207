/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/catch_up.h"

#include "node/admin/replica/replica.h"
#include "node/mesh/mesh.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#include <stdlib.h>

void catch_up_on_answer(struct other *o, struct devices *d, const json_t *answer, enum home_rank rank)
{
    const json_t *devices = json_object_get(answer, "devices");
    const bool is_newcomer = json_bool(answer, "newcomer", false);
    if (devices && o->is_newcomer && !is_newcomer) { /* the peer may have got records since the last fetch */
        o->is_fetched = false;
        o->fetch_until_ms = 0;
    }
    o->is_newcomer = is_newcomer || (o->is_newcomer && !devices);
    if (o->is_newcomer)
        o->compare_ms = mono_ms() + OTHER_QUIET_MS;
    if (o->is_fetched || (!devices && o->fetch_until_ms))
        return;
    bool is_piece = json_object_get(devices, "items") != NULL;
    bool is_ahead = is_piece ? rank != HOME_SAME || !o->fetch_until_ms || device_sync_is_open(&o->devices)
                             : json_int(devices, "records", 0) > 0 && rank != HOME_OURS;
    o->is_fetched = !is_ahead;
    if (is_ahead && (is_piece || !o->fetch_until_ms))
        o->fetch_until_ms = mono_ms() + REPLICA_HEAR_MS;
    if (is_ahead && !registry_places_all(devices_registry(d)) && mono_ms() < o->fetch_until_ms)
        devices_fill_begin(d);
}

/* True if a peer may have records that this node has not heard of since its start. */
static bool is_any_unheard(const struct list *others, struct admin_env *env)
{
    struct mesh_info info = {0};
    bool has_heard = false;
    if (admin_uptime_ms(env) >= REPLICA_HEAR_MS)
        return false;
    list_each (l, others) {
        const struct other *o = container_of(l, struct other, link);
        if (o->is_linked && !o->is_fetched && !o->failures)
            return true;
        has_heard |= o->is_fetched;
    }
    bool is_ready = has_heard || (cluster_view_info(env->conf.cluster, &info) && info.is_ready);
    free(info.peers);
    return !is_ready || !others_are_seen(others, env->conf.cluster);
}

/* A part of the ACL may allow more than all of it, so no time limit ends the filling. */
static bool is_filled(const struct list *others)
{
    bool has_fetched = false;
    list_each (l, others) {
        const struct other *o = container_of(l, struct other, link);
        if (o->is_linked && !o->is_fetched && !o->failures && !o->fetch_until_ms)
            return false; /* the peer's first answer is still to come */
        has_fetched |= o->is_fetched;
    }
    return has_fetched;
}

void catch_up_poll(struct newcomer *n, const struct list *others, struct admin_env *env, struct devices *d)
{
    if (registry_state(env->conf.registry) == REGISTRY_CURRENT)
        return;
    if (registry_state(env->conf.registry) == REGISTRY_FILLING && !n->is_new)
        newcomer_begin(n, env, d);
    list_each (l, others) {
        const struct other *o = container_of(l, struct other, link);
        if (o->is_linked && !o->is_fetched && mono_ms() < o->fetch_until_ms)
            return;
    }
    if (registry_state(env->conf.registry) == REGISTRY_FILLING && !is_filled(others))
        return;
    if (!is_any_unheard(others, env) && !newcomer_waits(n, env, others))
        devices_catch_up_end(d);
}
