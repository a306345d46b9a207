/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/backlog.h"

#include <stdlib.h>

#include "node/core/backlog/lease.h"
#include "node/core/deliver.h"
#include "node/core/partition/message.h"
#include "node/core/partition/stream/outbox.h"
#include "node/core/publish_out.h"
#include "node/core/session/persist.h"
#include "proto/base/mem.h"

enum {
    WINDOW_JOBS = 256,
    /* A backlog waits so long for its group's first member. A job may have overtaken the route, and members
     * may be on their way after a restart or a restore. */
    ROUTE_WAIT_MS = 60000,
};

uint32_t backlog_id_place(const struct shard *sh, struct bytes id)
{
    return sh->partitions ? node_partition(sh->node, id) : node_home(sh->node, id);
}

struct group_backlog *backlog_find(const struct shard *sh, const struct partition *p, struct bytes id)
{
    if (!sh->groups)
        return NULL;
    struct ptrslots *slots = ptrtab_slots(&sh->groups->by_id);
    const uint32_t hash = session_id_hash(sh, id);
    struct group_backlog *b;
    for (uint32_t at = 0; (b = ptrslots_probe(slots, hash, &at));)
        if (b->partition == p && bytes_eq(backlog_id(b), id))
            return b;
    return NULL;
}

struct group_backlog *backlog_get(struct shard *sh, struct partition *p, struct bytes id)
{
    struct group_backlog *b = backlog_find(sh, p, id);
    if (b)
        return b;
    b = mem_alloc(sizeof *b + id.n);
    *b = (struct group_backlog){.shard = sh,
                                .partition = p,
                                .hash = session_id_hash(sh, id),
                                .since_ms = sh->now_ms,
                                .id_n = (uint16_t)id.n};
    bytes_put((uint8_t *)b->id, id);
    list_init(&b->due_link);
    list_init(&b->retries);
    list_push(&groups_get(sh)->backlogs, &b->link);
    ptrtab_add(&sh->groups->by_id, b);
    return b;
}

static void session_set(struct group_backlog *b, struct session *s)
{
    __atomic_store_n(&b->shard->backlogs_n, b->shard->backlogs_n + (s != NULL) - (b->session != NULL),
                     __ATOMIC_RELAXED);
    b->session = s;
}

void backlog_free(struct group_backlog *b)
{
    session_set(b, NULL);
    consumers_free(b);
    ptrtab_del(&b->shard->groups->by_id, b);
    list_del(&b->link);
    list_del(&b->due_link);
    free(b);
}

void backlog_wake(struct group_backlog *b)
{
    if (b->session && list_is_empty(&b->due_link))
        list_push(&b->shard->groups->backlogs_due, &b->due_link);
}

/* ---- its session ---- */

static struct group_backlog *backlog_of(struct session *s)
{
    return backlog_get(s->shard, session_partition(s), session_id(s));
}

void backlog_on_session(struct session *s)
{
    struct group_backlog *b = backlog_of(s);
    s->inflight_max = WINDOW_JOBS;
    session_set(b, s);
    backlog_wake(b);
}

void backlog_on_pump(struct session *s)
{
    backlog_wake(backlog_of(s));
}

void backlog_on_session_end(struct session *s)
{
    struct group_backlog *b = backlog_of(s);
    consumers_reset(b);
    list_del(&b->due_link);
    session_set(b, NULL);
    b->had_route = false;
    b->since_ms = s->shard->now_ms;
}

/* ---- jobs ---- */

void backlog_limits(const struct group_backlog *b, uint32_t *len_max, uint64_t *bytes_max)
{
    const struct settings *set = b->shard->settings;
    const struct group_settings *own = group_settings_find(set, backlog_name(b).group);
    *len_max = own && own->len_max ? own->len_max : set->backlogs.len_max;
    *bytes_max = own && own->bytes_max ? own->bytes_max : set->backlogs.bytes_max;
}

static bool is_full(const struct group_backlog *b, const struct publication *p)
{
    uint32_t len_max;
    uint64_t bytes_max;
    backlog_limits(b, &len_max, &bytes_max);
    return deliver_exceeds(b->session->q, p, len_max, bytes_max);
}

static void session_make(struct group_backlog *b)
{
    struct session *s = session_new_in(b->shard, b->partition, backlog_id(b), 0);
    backlog_on_session(s);
    s->expiry_s = SECONDS_FOREVER;
    s->version = MQTT_V5;
    persist_session(s);
}

/* The pick's number is kept in the place of a Subscription Identifier. */
void backlog_put(struct shard *sh, struct partition *at, struct publication *p, const struct pick *pick)
{
    const struct group_name name = {pick->group, pick->filter};
    if (!p->m.qos || backlog_id_size(name) > UINT16_MAX)
        return;
    uint8_t *id = mem_alloc(backlog_id_size(name));
    struct group_backlog *b = backlog_get(sh, at, backlog_id_put(id, name));
    free(id);
    if (!b->session)
        session_make(b);
    if (!b->session->q)
        b->session->q = sendq_new(1);
    if (pick->kind == PICK_BACKLOG && is_full(b, p)) {
        deliver_refuse_full(p, b->session);
        p->refused++;
        return;
    }
    deliver_kept(
        sh, p, b->session,
        &(struct publish_how){.ids = &pick->member, .ids_n = 1, .qos = p->m.qos, .retain = p->m.retain});
    backlog_wake(b);
}

/* ---- its end ---- */

static bool knows_all_routes(const struct shard *sh)
{
    for (uint32_t i = 0; sh->partitions && i < sh->node->conf.partitions.count; i++)
        if (leader_link(sh, i) == LINKS)
            return false;
    return true;
}

static bool has_route(const struct group_backlog *b)
{
    const struct group_name name = backlog_name(b);
    struct routes *routes = b->shard->node->routes;
    routes_lock(routes);
    const bool is_there = name.filter.n && routes_find(routes, name.filter, name.group);
    routes_unlock(routes);
    return is_there;
}

void backlog_look(struct group_backlog *b)
{
    const uint64_t now_ms = b->shard->now_ms;
    if (!b->since_ms) /* it was loaded before the shard knew the time */
        b->since_ms = now_ms;
    if (b->session && has_route(b)) {
        b->had_route = true;
        return;
    }
    if (b->consumers_n || (b->partition && b->partition->imports.is_first))
        return;
    /* In a cluster, the first job may be there before the route. */
    const bool awaits_route = b->shard->partitions && !b->had_route && now_ms < b->since_ms + ROUTE_WAIT_MS;
    if (b->session && (!knows_all_routes(b->shard) || awaits_route))
        return;
    if (b->session)
        session_end(b->session);
    backlog_free(b);
}
