/* SPDX-License-Identifier: Apache-2.0 */
#include "node/route/routes_i.h"

#include "node/kit/spin.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/topic/topic.h"

#include <stdlib.h>

/* ---- versions and lock ---------------------------------------------------------------------------- */

uint64_t routes_hash(const struct routes *t, struct bytes topic)
{
    return topic_hash_of(t, topic);
}

uint64_t routes_version(const struct routes *t, uint64_t topic_hash)
{
    return version_of(t, topic_hash);
}

void routes_version_bump(struct routes *t, const struct route *r)
{
    if (r->has_wildcard)
        __atomic_add_fetch(&t->wild_version, 1, __ATOMIC_RELEASE);
    else
        __atomic_add_fetch(&t->exact_versions[r->hash % EXACT_VERSIONS], 1, __ATOMIC_RELEASE);
}

void routes_lock(struct routes *t)
{
    spin_lock(&t->lock);
}

void routes_unlock(struct routes *t)
{
    spin_unlock(&t->lock);
}

/* ---- nodes ---------------------------------------------------------------------------------------- */

static struct tnode *tnode_new(struct routes *t, struct tnode *parent, struct bytes level, uint32_t edge_hash)
{
    struct tnode *n = cell_new(t->cells, offsetof(struct tnode, level) + level.n);
    n->parent = parent;
    n->edge_hash = edge_hash;
    n->level_n = (uint16_t)level.n;
    bytes_put((uint8_t *)n->level, level);
    return n;
}

static bool level_is(struct bytes level, char c)
{
    return level.n == 1 && level.p[0] == (uint8_t)c;
}

static struct tnode *child_get(struct routes *t, struct tnode *parent, struct bytes level)
{
    struct tnode *n;
    if (level_is(level, '+')) {
        if (!parent->plus) {
            n = tnode_new(t, parent, level, 0);
            __atomic_store_n(&parent->plus, n, __ATOMIC_RELEASE);
            __atomic_add_fetch(&parent->children, 1, __ATOMIC_RELAXED);
        }
        return parent->plus;
    }
    uint32_t h = edge_hash(t, parent, hash_bytes(level.p, level.n, t->seed));
    n = routes_edge_find(t, parent, level, h);
    if (!n) {
        n = tnode_new(t, parent, level, h);
        ptrtab_add(&t->edges, n);
        __atomic_add_fetch(&parent->children, 1, __ATOMIC_RELAXED);
    }
    return n;
}

/* Where a filter with wildcards hangs: the slot of its last node, making the nodes on the way. */
static struct route **wild_slot_get(struct routes *t, struct bytes filter, struct tnode **node)
{
    struct tnode *n = t->root;
    uint32_t at = 0;
    struct bytes level;
    while (topic_level_next(filter, &at, &level)) {
        if (level_is(level, '#')) {
            *node = n;
            return &n->hash;
        }
        n = child_get(t, n, level);
    }
    *node = n;
    return &n->end;
}

/* NULL: there is none, and no *node. */
static struct route **wild_slot_find(struct routes *t, struct bytes filter, struct tnode **node)
{
    struct tnode *n = t->root;
    uint32_t at = 0;
    struct bytes level;
    while (n && topic_level_next(filter, &at, &level)) {
        if (level_is(level, '#')) {
            *node = n;
            return &n->hash;
        }
        if (level_is(level, '+'))
            n = n->plus;
        else
            n = routes_edge_find(t, n, level, edge_hash(t, n, hash_bytes(level.p, level.n, t->seed)));
    }
    *node = n;
    return n ? &n->end : NULL;
}

/* Nodes that hold nothing any more go, from the leaf up. */
static void tnode_prune(struct routes *t, struct tnode *n)
{
    while (n != t->root && n->children == 0) {
        struct tnode *parent = n->parent;
        if (parent->plus == n)
            __atomic_store_n(&parent->plus, NULL, __ATOMIC_RELEASE);
        else
            ptrtab_del(&t->edges, n);
        __atomic_sub_fetch(&parent->children, 1, __ATOMIC_RELAXED);
        t->defer(cell_free, n);
        n = parent;
    }
}

/* ---- routes --------------------------------------------------------------------------------------- */

static bool has_wildcard(struct bytes f)
{
    return f.n && (memchr(f.p, '+', f.n) || memchr(f.p, '#', f.n));
}

static struct route *plain_find(struct routes *t, struct bytes filter)
{
    if (!has_wildcard(filter))
        return routes_exact_find(t, filter, (uint32_t)routes_hash(t, filter));
    struct tnode *node;
    struct route **slot = wild_slot_find(t, filter, &node);
    return slot ? *slot : NULL;
}

static uint32_t id_take(struct routes *t)
{
    return t->ids_free_n ? t->ids_free[--t->ids_free_n]
                         : __atomic_fetch_add(&t->id_next, 1, __ATOMIC_RELAXED);
}

static void id_put(struct routes *t, uint32_t id)
{
    t->ids_free = mem_room(t->ids_free, t->ids_free_n, &t->ids_free_cap, sizeof *t->ids_free);
    t->ids_free[t->ids_free_n++] = id;
}

/* What was allocated. */
static void *route_base(struct route *r)
{
    if (r->has_far)
        return route_far(r);
    return route_is_shared(r) ? (void *)((struct share **)(void *)r - 1) : r;
}

static bool is_sys(const struct route *r)
{
    return bytes_starts(route_filter(r), bytes_str("$SYS"));
}

static struct route *route_new(struct routes *t, struct bytes filter, struct bytes group, uint32_t hash)
{
    size_t before = (t->is_alone ? 0 : sizeof(struct route_far)) + (group.n ? sizeof(struct share *) : 0);
    size_t n = offsetof(struct route, text) + filter.n + group.n;
    char *base = cell_new(t->cells, before + (n < sizeof(struct route) ? sizeof(struct route) : n));
    struct route *r = (struct route *)(void *)(base + before);
    r->has_far = !t->is_alone;
    r->has_wildcard = has_wildcard(filter);
    r->id = id_take(t);
    r->hash = hash;
    r->filter_n = (uint16_t)filter.n;
    r->group_n = (uint16_t)group.n;
    bytes_put(bytes_put((uint8_t *)r->text, filter), group);
    if (r->id >= t->by_id_cap) {
        t->by_id_cap = t->by_id_cap ? t->by_id_cap * 2 : 256;
        t->by_id = mem_realloc(t->by_id, sizeof(struct route *) * t->by_id_cap);
    }
    t->by_id[r->id] = r;
    __atomic_add_fetch(&t->count, 1, __ATOMIC_RELAXED);
    if (is_sys(r))
        __atomic_add_fetch(&t->sys_count, 1, __ATOMIC_RELAXED);
    return r;
}

/* The route without a group: made when missing, since shared routes hang on it. */
static struct route *plain_get(struct routes *t, struct bytes filter)
{
    struct route *r = plain_find(t, filter);
    if (r)
        return r;
    uint32_t h = (uint32_t)routes_hash(t, filter);
    r = route_new(t, filter, bytes_of(NULL, 0), h);
    if (!r->has_wildcard) {
        ptrtab_add(&t->exact, r);
        return r;
    }
    struct tnode *node;
    struct route **slot = wild_slot_get(t, filter, &node);
    __atomic_add_fetch(&node->children, 1, __ATOMIC_RELAXED);
    __atomic_store_n(slot, r, __ATOMIC_RELEASE);
    return r;
}

static struct route *shared_find(struct routes *t, const struct route *plain, struct bytes group)
{
    struct route *r = routes_shared_next(t, plain);
    while (r && !bytes_eq(route_group(r), group))
        r = routes_shared_next(t, r);
    return r;
}

static struct route *shared_new(struct routes *t, const struct route *plain, struct bytes group)
{
    struct route *first = routes_shared_next(t, plain);
    struct route *r = route_new(t, route_filter(plain), group, plain->hash);
    struct share *share = mem_zalloc(sizeof *share + t->shards * sizeof share->online[0]);
    ((struct share **)(void *)r)[-1] = share;
    if (first) {
        share->next = route_share(first)->next;
        __atomic_store_n(&route_share(first)->next, r, __ATOMIC_RELEASE);
    } else {
        ptrtab_add(&t->shared, r);
    }
    return r;
}

struct route *routes_find(struct routes *t, struct bytes filter, struct bytes group)
{
    struct route *r = plain_find(t, filter);
    return r && group.n ? shared_find(t, r, group) : r;
}

struct route *routes_get(struct routes *t, struct bytes filter, struct bytes group, struct route **plain)
{
    struct route *r = *plain = plain_get(t, filter);
    if (!group.n)
        return r;
    r = shared_find(t, *plain, group);
    return r ? r : shared_new(t, *plain, group);
}

static void announced_reset(struct route *r)
{
    if (r->has_far)
        __atomic_store_n(&route_far(r)->announced, 0, __ATOMIC_RELEASE);
}

struct route *routes_add(struct routes *t, struct bytes filter, struct bytes group, uint32_t shard)
{
    struct route *plain, *r = routes_get(t, filter, group, &plain);
    bool is_first = r->shards == 0;
    __atomic_or_fetch(&r->shards, 1ull << shard, __ATOMIC_RELEASE);
    if (is_first) { /* peers may have kept the route in the table; they do not know of ours */
        announced_reset(r);
        t->own_digest += route_digest(r);
        route_change_put(t, r, ROUTE_CHANGE_ADD);
    }
    routes_version_bump(t, plain);
    return r;
}

static void route_retire(struct routes *t, struct route *r)
{
    t->by_id[r->id] = NULL;
    id_put(t, r->id);
    __atomic_sub_fetch(&t->count, 1, __ATOMIC_RELAXED);
    if (is_sys(r))
        __atomic_sub_fetch(&t->sys_count, 1, __ATOMIC_RELAXED);
    if (route_is_shared(r)) {
        if (route_share(r)->peers_online)
            t->defer(free, route_share(r)->peers_online);
        t->defer(free, route_share(r));
    }
    t->defer(cell_free, route_base(r));
}

static void shared_unlink(struct routes *t, const struct route *plain, const struct route *r)
{
    struct route *at = routes_shared_next(t, plain), *next = route_share(r)->next;
    if (at == r) {
        if (next) /* first, so that who reads meanwhile finds one of them */
            ptrtab_add(&t->shared, next);
        ptrtab_del(&t->shared, r);
        return;
    }
    while (route_share(at)->next != r)
        at = route_share(at)->next;
    __atomic_store_n(&route_share(at)->next, next, __ATOMIC_RELEASE);
}

static void plain_unlink(struct routes *t, struct route *r)
{
    if (!r->has_wildcard) {
        ptrtab_del(&t->exact, r);
        return;
    }
    struct tnode *node;
    struct route **slot = wild_slot_find(t, route_filter(r), &node);
    CHECK(slot && *slot == r);
    __atomic_store_n(slot, NULL, __ATOMIC_RELEASE);
    __atomic_sub_fetch(&node->children, 1, __ATOMIC_RELAXED);
    tnode_prune(t, node);
}

void routes_release(struct routes *t, struct route *r)
{
    struct route *plain = r;
    if (r->group_n) {
        plain = plain_find(t, route_filter(r));
        CHECK(plain != NULL);
        if (!r->shards && !route_peers(r) && !route_partitions(r)) {
            shared_unlink(t, plain, r);
            routes_version_bump(t, plain);
            route_retire(t, r);
        }
    }
    bool is_needed =
        plain->shards || route_peers(plain) || route_partitions(plain) || routes_shared_next(t, plain);
    if (!is_needed)
        plain_unlink(t, plain);
    routes_version_bump(t, plain);
    if (!is_needed)
        route_retire(t, plain);
}

void routes_keep(struct routes *t, struct route *r, uint32_t shard)
{
    struct route_far *f = route_far(r);
    if (!f)
        return;
    bool is_first = f->kept == 0;
    f->kept |= 1ull << shard;
    if (!is_first)
        return;
    announced_reset(r); /* a SUBACK is to wait for this */
    route_change_put(t, r, ROUTE_CHANGE_KEPT);
}

void routes_del(struct routes *t, struct route *r, uint32_t shard)
{
    struct route_far *f = route_far(r);
    bool was_kept = f && f->kept;
    if (f)
        f->kept &= ~(1ull << shard);
    if (__atomic_and_fetch(&r->shards, ~(1ull << shard), __ATOMIC_RELEASE) == 0) {
        t->own_digest -= route_digest(r);
        route_change_put(t, r, ROUTE_CHANGE_DEL);
    } else if (was_kept && !f->kept) {
        route_change_put(t, r, ROUTE_CHANGE_ONLINE);
    }
    routes_release(t, r);
}

/* ---- the table ------------------------------------------------------------------------------------ */

struct routes *routes_new(uint64_t seed, uint32_t shards, void (*defer)(void (*fn)(void *p), void *p))
{
    struct routes *t = mem_zalloc(sizeof *t);
    t->seed = seed;
    t->shards = shards;
    t->cells = cells_new();
    ptrtab_init(&t->exact, offsetof(struct route, hash), defer);
    ptrtab_init(&t->edges, offsetof(struct tnode, edge_hash), defer);
    ptrtab_init(&t->shared, offsetof(struct route, hash), defer);
    t->defer = t->exact.defer;
    t->root = tnode_new(t, NULL, bytes_of(NULL, 0), 0);
    return t;
}

struct routes *routes_new_alone(uint64_t seed, uint32_t shards, void (*defer)(void (*fn)(void *p), void *p))
{
    struct routes *t = routes_new(seed, shards, defer);
    t->is_alone = true;
    return t;
}

/* A chain of '+' nodes hangs on one edge node only, so it is walked from there. */
static void plus_free(struct tnode *n)
{
    while (n) {
        struct tnode *plus = n->plus;
        cell_free(n);
        n = plus;
    }
}

void routes_free(struct routes *t)
{
    if (!t)
        return;
    for (uint32_t id = 0; id < t->id_next; id++) {
        struct route *r = t->by_id[id];
        if (r && route_is_shared(r)) {
            free(route_share(r)->peers_online);
            free(route_share(r));
        }
        if (r)
            cell_free(route_base(r));
    }
    uint32_t at = 0;
    void *p;
    while ((p = ptrtab_next(&t->edges, &at)))
        plus_free(p);
    plus_free(t->root);
    ptrtab_fini(&t->exact);
    ptrtab_fini(&t->edges);
    ptrtab_fini(&t->shared);
    cells_end(t->cells);
    free(t->ids_free);
    free(t->by_id);
    free(t->journal.b);
    free(t);
}

uint64_t routes_count(const struct routes *t)
{
    return __atomic_load_n(&t->count, __ATOMIC_RELAXED);
}

bool routes_have_sys(const struct routes *t)
{
    return __atomic_load_n(&t->sys_count, __ATOMIC_RELAXED) > 0;
}

uint32_t routes_id_max(const struct routes *t)
{
    return __atomic_load_n(&t->id_next, __ATOMIC_RELAXED);
}
