/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/drain.h"

#include "node/mesh/mesh_i.h"

#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

/* Moving everybody to the other nodes at a set rate, a step every DRAIN_MS on each shard in turn. A hold
 * sends all clients away at once. */

enum { DRAIN_MS = 100, HOLD_CLIENTS = 1000 /* that a shard closes in one step */ };
enum { HANDOVER_WAIT_MS = 5000 }; /* enough for a handover that fails, and the election after it */

/* Somebody who takes over: not draining itself. */
static struct peer *target_pick(struct mesh *m)
{
    uint64_t start = mesh_random(m) % PEERS_MAX;
    for (uint32_t i = 0; i < PEERS_MAX; i++) {
        struct peer *p = m->peers[(start + i) % PEERS_MAX];
        if (!peer_is_reachable(p))
            continue;
        const struct member *mb = members_find(m->members, &p->id);
        if (mb && !mb->is_draining)
            return p;
    }
    return NULL;
}

static void on_step_done(struct mesh *m, void *arg)
{
    struct drain_step *d = arg;
    struct draining *at = &m->draining[d->shard];
    at->left = d->left;
    at->is_busy = false;
    free(d);
}

static void step_send(struct mesh *m, uint32_t shard, const struct peer *target, uint32_t clients)
{
    struct draining *at = &m->draining[shard];
    struct drain_step *d = mem_zalloc(sizeof *d);
    d->shard = shard;
    d->done = on_step_done;
    d->clients = clients;
    d->awaits_handover = !m->hold_until_ms && m->now_ms < m->drain_begun_ms + HANDOVER_WAIT_MS;
    snprintf(d->reference, sizeof d->reference, "%s", target ? target->mqtt_address : "");
    at->is_busy = true;
    mesh_call(m, shard, drain_step, free, d);
}

/* Shares what may be moved now among the shards that are not empty, in turns when it is less than one for
 * each. The other shards get a step too, which tells whether they are still empty. */
static void steps_send(struct mesh *m, const struct peer *target)
{
    m->drain_credit += m->drain_per_s * DRAIN_MS;
    uint32_t clients = m->drain_credit / 1000;
    m->drain_credit %= 1000;
    const uint32_t first = m->drain_next;
    uint32_t sharers = 0;
    for (uint32_t i = 0; i < m->shards_n; i++)
        sharers += !m->draining[i].is_busy && m->draining[i].left;
    for (uint32_t i = 0; i < m->shards_n; i++) {
        const uint32_t shard = (first + i) % m->shards_n;
        if (m->draining[shard].is_busy)
            continue;
        uint32_t share = 0;
        if (m->draining[shard].left) {
            CHECK(sharers);
            share = (clients + sharers - 1) / sharers;
            sharers--;
        }
        step_send(m, shard, target, share);
        clients -= share;
        m->drain_next = share ? shard + 1 : m->drain_next;
    }
}

static void left_reset(struct mesh *m)
{
    for (uint32_t i = 0; i < NODE_SHARDS_MAX; i++)
        m->draining[i].left = UINT32_MAX;
}

void mesh_hold(struct mesh *m, uint32_t ms)
{
    const bool is_held = ms > 0, was_held = m->hold_until_ms != 0;
    m->hold_until_ms = is_held ? m->now_ms + ms : 0;
    if (is_held == was_held)
        return;
    LOG(m->conf.log, LOG_NOTICE, "cluster hold %s", is_held ? "begins" : "ends");
    left_reset(m);
    __atomic_store_n(&m->view->is_held, is_held, __ATOMIC_RELEASE);
    __atomic_store_n(&m->view->is_draining, is_held, __ATOMIC_RELEASE);
}

static void hold_tick(struct mesh *m)
{
    for (uint32_t i = 0; i < m->shards_n; i++)
        if (!m->draining[i].is_busy)
            step_send(m, i, NULL, HOLD_CLIENTS);
    if (m->now_ms >= m->hold_until_ms)
        mesh_hold(m, 0);
}

void drain_tick(struct mesh *m)
{
    if (m->hold_until_ms) {
        hold_tick(m);
        return;
    }
    if (!m->drain_per_s || m->now_ms < m->drain_ms)
        return;
    m->drain_ms = m->now_ms + DRAIN_MS;
    __atomic_store_n(&m->view->is_draining, true, __ATOMIC_RELEASE);
    const struct peer *target = target_pick(m);
    if (target)
        steps_send(m, target);
}

uint32_t mesh_drain(struct mesh *m, uint32_t clients_per_s, uint32_t delay_ms)
{
    bool is_draining = clients_per_s > 0;
    if (!m->drain_per_s) {
        m->drain_begun_ms = m->now_ms;
        m->drain_ms = m->now_ms + delay_ms;
    }
    if (is_draining != (m->drain_per_s > 0))
        LOG(m->conf.log, LOG_NOTICE, "cluster drain %s clients_per_s=%u", is_draining ? "begins" : "ends",
            clients_per_s);
    m->drain_per_s = clients_per_s;
    m->drain_credit = 0;
    __atomic_store_n(&m->view->has_drain, is_draining, __ATOMIC_RELEASE);
    left_reset(m);
    if (!m->hold_until_ms && (!is_draining || m->now_ms >= m->drain_ms))
        __atomic_store_n(&m->view->is_draining, is_draining, __ATOMIC_RELEASE);
    members_self_set(m->members, &members_self(m->members)->addr, is_draining, m->now_ms);
    return is_draining && !m->view->is_draining && m->drain_ms > m->now_ms
               ? (uint32_t)(m->drain_ms - m->now_ms)
               : 0;
}

uint64_t drain_left(const struct mesh *m)
{
    uint64_t left = 0;
    for (uint32_t i = 0; i < m->shards_n; i++)
        left += m->draining[i].left == UINT32_MAX ? 1 : m->draining[i].left;
    return left;
}
