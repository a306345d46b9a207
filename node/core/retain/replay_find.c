/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/replay_find.h"

#include "node/core/session/session.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { LIST_MAX = 16 };

struct replay_table {
    struct routes *routes;
    struct replay_item **by_id; /* of the route of its filter */
    uint32_t cap;
    struct route_list matches;
};

void replay_items_init(struct replay_items *all, struct session *s)
{
    *all = (struct replay_items){.session = s, .hash = s->hash};
    list_init(&all->list);
    ptrtab_add(&s->shard->replays.by_session, all);
}

struct replay_items *replay_items_of(const struct session *s)
{
    const struct ptrtab *t = &s->shard->replays.by_session;
    uint32_t at = 0;
    for (struct replay_items *all; t->n && (all = ptrslots_probe(ptrtab_slots(t), s->hash, &at));)
        if (all->session == s)
            return all;
    return NULL;
}

static void table_add(struct replay_table *t, struct replay_item *it)
{
    uint32_t id = routes_add(t->routes, route_filter(it->sub->route), route_group(it->sub->route), 0)->id;
    if (id >= t->cap) {
        t->cap = id < 2 * LIST_MAX ? 4 * LIST_MAX : 2 * id;
        t->by_id = mem_realloc(t->by_id, sizeof(struct replay_item *) * t->cap);
    }
    t->by_id[id] = it;
}

static void table_free(struct replay_table *t)
{
    if (!t)
        return;
    route_list_fini(&t->matches);
    routes_free(t->routes);
    free(t->by_id);
    free(t);
}

struct replay_item *replay_items_add(struct replay_items *all, struct subscription *sub)
{
    const uint64_t seed = all->session->shard->node->conf.seed;
    struct replay_item *it = replay_item_new(sub, hash_u64(all->session->number, seed));
    list_push(&all->list, &it->link);
    all->n++;
    if (all->table) {
        table_add(all->table, it);
    } else if (all->n >= LIST_MAX) {
        all->table = mem_zalloc(sizeof *all->table);
        all->table->routes = routes_new_alone(seed, 1, NULL);
        list_each (l, &all->list)
            table_add(all->table, container_of(l, struct replay_item, link));
    }
    return it;
}

void replay_items_del(struct replay_items *all, struct replay_item *it)
{
    list_del(&it->link);
    all->n--;
    if (all->table) {
        struct routes *t = all->table->routes;
        routes_del(t, routes_find(t, route_filter(it->sub->route), route_group(it->sub->route)), 0);
    }
    replay_item_free(it);
}

void replay_items_fini(struct replay_items *all)
{
    list_each_safe (l, &all->list)
        replay_items_del(all, container_of(l, struct replay_item, link));
    table_free(all->table);
    free(all->found);
    ptrtab_del(&all->session->shard->replays.by_session, all);
}

struct replay_item *replay_item_of(const struct subscription *sub)
{
    const struct replay_items *all = sub->is_replayed ? replay_items_of(sub->session) : NULL;
    if (!all)
        return NULL;
    if (all->table) {
        const struct route *found =
            routes_find(all->table->routes, route_filter(sub->route), route_group(sub->route));
        return found ? all->table->by_id[found->id] : NULL;
    }
    list_each (l, &all->list) {
        struct replay_item *it = container_of(l, struct replay_item, link);
        if (it->sub == sub)
            return it;
    }
    return NULL;
}

static void found_add(struct replay_items *all, uint32_t *n, struct replay_item *it)
{
    all->found = mem_room(all->found, *n, &all->found_cap, sizeof(struct replay_item *));
    all->found[(*n)++] = it;
}

uint32_t replay_items_find(struct replay_items *all, struct bytes topic)
{
    struct replay_table *t = all->table;
    uint32_t n = 0;
    if (!t) {
        all->looks += all->n;
        list_each (l, &all->list) {
            struct replay_item *it = container_of(l, struct replay_item, link);
            if (topic_match(route_filter(it->sub->route), topic))
                found_add(all, &n, it);
        }
        return n;
    }
    routes_match(t->routes, topic, routes_hash(t->routes, topic), &t->matches);
    all->looks += t->matches.n;
    for (uint32_t i = 0; i < t->matches.n; i++)
        for (const struct route *r = t->matches.v[i]; r; r = routes_shared_next(t->routes, r))
            if (r->shards) /* a plain route may be there for an exclusive one alone */
                found_add(all, &n, t->by_id[r->id]);
    return n;
}
