/* SPDX-License-Identifier: Apache-2.0 */
#include "node/route/routes_i.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Other nodes as destinations: each has its routes in a slot, a bit of route_far.peers. Replicated partitions
 * have a mask of their own. */

enum { IDS_A_CHANGE = 16 }; /* looking at so many routes costs about as much as changing one */

uint32_t routes_online_here(const struct routes *t, const struct route *r)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < t->shards; i++)
        n += __atomic_load_n(&route_share(r)->online[i], __ATOMIC_RELAXED);
    return n;
}

static void online_set(struct route *r, uint32_t slot, uint32_t online)
{
    struct share *s = route_share(r);
    if (!s->peers_online && !online)
        return;
    if (!s->peers_online) {
        uint32_t *v = mem_zalloc(2 * ROUTE_SLOTS * sizeof *v);
        v[slot] = online;
        __atomic_store_n(&s->peers_online, v, __ATOMIC_RELEASE);
        return;
    }
    __atomic_store_n(&s->peers_online[slot], online, __ATOMIC_RELAXED);
}

bool routes_peer_add(struct routes *t, struct bytes filter, struct bytes group, uint32_t slot,
                     uint32_t online, bool is_clean)
{
    struct route *plain, *r = routes_get(t, filter, group, &plain);
    struct route_far *f = route_far(r);
    uint64_t bit = 1ull << slot;
    CHECK(f != NULL);
    bool is_new = !(f->peers & bit);
    t->persistent[slot] -= !is_new && !(f->peers_clean & bit);
    t->persistent[slot] += !is_clean;
    f->peers_clean = is_clean ? f->peers_clean | bit : f->peers_clean & ~bit;
    if (group.n)
        online_set(r, slot, online);
    if (!is_new)
        return false;
    __atomic_or_fetch(&f->peers, bit, __ATOMIC_RELEASE);
    routes_version_bump(t, plain);
    return true;
}

static void slot_out(struct routes *t, struct route *r, uint32_t slot)
{
    t->persistent[slot] -= !(route_far(r)->peers_clean >> slot & 1);
    __atomic_and_fetch(&route_far(r)->peers, ~(1ull << slot), __ATOMIC_RELEASE);
    if (route_is_shared(r))
        online_set(r, slot, 0);
    routes_release(t, r);
}

bool routes_peer_del(struct routes *t, struct bytes filter, struct bytes group, uint32_t slot)
{
    struct route *r = routes_find(t, filter, group);
    if (!r || !(route_peers(r) & 1ull << slot))
        return false;
    slot_out(t, r, slot);
    return true;
}

bool routes_peer_has_persistent(const struct routes *t, uint32_t slot)
{
    return t->persistent[slot] != 0;
}

bool routes_sweep(struct routes *t, uint32_t slot, uint32_t *at, uint32_t max, enum routes_swept which)
{
    const uint64_t bit = 1ull << slot;
    routes_lock(t);
    uint32_t end = routes_id_max(t), stop = end - *at < max ? end : *at + max;
    for (; *at < stop; (*at)++) {
        struct route *r = t->by_id[*at];
        if (!r || !(route_peers(r) & bit))
            continue;
        if (which == ROUTES_ALL || route_far(r)->peers_clean & bit)
            slot_out(t, r, slot);
    }
    bool is_over = *at == routes_id_max(t);
    routes_unlock(t);
    return is_over;
}

/* ---- replicated partitions ---- */

static void partition_out(struct routes *t, struct route *r, uint32_t partition)
{
    __atomic_and_fetch(&route_far(r)->partitions, ~(1ull << partition), __ATOMIC_RELEASE);
    route_far(r)->confirmed &= ~(1ull << partition);
    t->partition_digests[partition] -= route_digest(r);
    if (route_is_shared(r))
        online_set(r, ROUTE_SLOTS + partition, 0);
    routes_release(t, r);
}

static void partition_in(struct routes *t, uint32_t partition, const struct route_change *c,
                         uint32_t confirm_from)
{
    const uint64_t bit = 1ull << partition;
    struct route *plain, *r = routes_get(t, c->filter, c->group, &plain);
    route_far(r)->confirmed |= (uint32_t)r->id >= confirm_from ? bit : 0;
    if (route_is_shared(r))
        online_set(r, ROUTE_SLOTS + partition, c->online);
    if (__atomic_fetch_or(&route_far(r)->partitions, bit, __ATOMIC_RELEASE) & bit)
        return;
    t->partition_digests[partition] += route_digest(r);
    routes_version_bump(t, plain);
}

void routes_partition_change(struct routes *t, uint32_t partition, const struct route_change *c,
                             uint32_t confirm_from)
{
    routes_lock(t);
    struct route *gone = c->is_gone ? routes_find(t, c->filter, c->group) : NULL;
    if (!c->is_gone)
        partition_in(t, partition, c, confirm_from);
    else if (gone && route_partitions(gone) >> partition & 1)
        partition_out(t, gone, partition);
    routes_unlock(t);
}

/* Returns true if the route has left the partition's set. */
static bool route_sweep(struct routes *t, struct route *r, uint32_t partition,
                        enum routes_unconfirmed unconfirmed)
{
    const uint64_t bit = 1ull << partition;
    if (!r || !(route_partitions(r) & bit))
        return false;
    const bool goes = unconfirmed == UNCONFIRMED_GO && !(route_far(r)->confirmed & bit);
    route_far(r)->confirmed &= ~bit;
    if (goes)
        partition_out(t, r, partition);
    return goes;
}

bool routes_partition_sweep(struct routes *t, uint32_t partition, uint32_t *at, uint32_t work,
                            enum routes_unconfirmed unconfirmed)
{
    routes_lock(t);
    const uint32_t end = routes_id_max(t);
    for (int64_t left = (int64_t)work * IDS_A_CHANGE; left > 0 && *at < end; ++*at)
        left -= route_sweep(t, t->by_id[*at], partition, unconfirmed) ? IDS_A_CHANGE : 1;
    routes_unlock(t);
    return *at == end;
}

uint64_t routes_partition_digest(const struct routes *t, uint32_t partition)
{
    return t->partition_digests[partition];
}
