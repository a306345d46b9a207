/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/others.h"

#include "node/admin/replica/replica.h"
#include "node/mesh/mesh.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

struct other *other_find(const struct list *all, const char *name)
{
    list_each (l, all) {
        struct other *o = container_of(l, struct other, link);
        if (strcmp(o->name, name) == 0)
            return o;
    }
    return NULL;
}

void other_drop_outbox(struct other *o)
{
    json_array_clear(o->outbox);
    o->outbox_at = 0;
    o->under_way = 0;
    o->known = o->queued;
    o->wants_all = true;
    o->devices.n = o->devices.at = 0; /* the buckets of a lost request must be asked for again */
}

bool other_is_quiet(const struct other *o)
{
    return !o->is_linked || mono_ms() < o->quiet_ms;
}

void other_fail(struct other *o)
{
    uint64_t pause_ms = o->failures < 5 ? (uint64_t)OTHER_QUIET_MS << o->failures : REPLICA_COMPARE_MS;
    other_drop_outbox(o);
    o->failures++;
    o->quiet_ms = mono_ms() + pause_ms;
}

static struct other *other_new(struct list *all, const char *name, struct replica *r)
{
    struct other *o = mem_zalloc(sizeof *o);
    o->replica = r;
    snprintf(o->name, sizeof o->name, "%s", name);
    o->outbox = json_array();
    list_push(all, &o->link);
    return o;
}

void other_free(struct other *o)
{
    list_del(&o->link);
    json_decref(o->outbox);
    free(o);
}

static bool is_new(const struct other *o, const struct mesh_peer_info *p)
{
    return p->is_linked && (!o || !o->is_linked || o->linked_ms != p->linked_since_ms);
}

/* True: the link is new. */
static bool other_see(struct other *o, const struct mesh_peer_info *p)
{
    const bool is_new_link = is_new(o, p);
    if (is_new_link) {
        o->is_asked_before_link = o->wants_all = true;
        o->devices.n = o->devices.at = 0;
        o->failures = 0;
        o->quiet_ms = o->compare_ms = o->fetch_until_ms = 0;
        o->is_fetched = false;
        o->is_met = false; /* the peer may have joined another cluster since */
    }
    o->is_seen = true;
    o->linked_ms = p->linked_since_ms;
    o->is_linked = p->is_linked;
    o->is_relinking = !p->is_linked && p->member.state != MEMBER_LEFT &&
                      llabs((long long)(wall_ms() - p->linked_since_ms)) < OTHER_RELINK_MS;
    return is_new_link;
}

bool others_look(struct list *all, const struct cluster_view_ops *view, struct replica *r)
{
    struct mesh_info info = {0};
    bool any_new = false;
    list_each (l, all)
        container_of(l, struct other, link)->is_seen = false;
    cluster_view_info(view, &info);
    for (uint32_t i = 0; i < info.peers_n; i++) {
        const struct mesh_peer_info *p = &info.peers[i];
        struct other *o = other_find(all, p->member.name);
        if (!o && p->is_linked)
            o = other_new(all, p->member.name, r);
        any_new |= o && other_see(o, p);
    }
    free(info.peers);
    list_each_safe (l, all) {
        struct other *o = container_of(l, struct other, link);
        o->is_linked = o->is_linked && o->is_seen;
        o->is_relinking = o->is_relinking && o->is_seen;
        if (!o->is_linked && !o->is_relinking)
            other_drop_outbox(o);
        if (!o->is_seen && !o->is_asked)
            other_free(o);
    }
    return any_new;
}

bool others_are_seen(const struct list *all, const struct cluster_view_ops *view)
{
    struct mesh_info info = {0};
    bool any_new = false;
    cluster_view_info(view, &info);
    for (uint32_t i = 0; i < info.peers_n; i++)
        any_new |= is_new(other_find(all, info.peers[i].member.name), &info.peers[i]);
    free(info.peers);
    return !any_new;
}
