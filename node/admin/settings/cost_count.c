/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/cost_count.h"

#include "node/admin/kit/ask.h"
#include "node/core/access/reserved_id.h"
#include "node/core/backlog/backlog_info.h"
#include "node/core/history/info.h"
#include "node/core/session/session_tenant.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

#include <stdlib.h>

const char *cost_kind_name(enum cost_kind kind)
{
    static const char *const names[COST_KINDS] = {
        "listener_closed",         "clients_disconnected",   "clients_refused",
        "bridge_messages",         "group_messages",         "clients_limited",
        "bridge_messages_deleted", "group_messages_deleted", "bridge_session_deleted",
        "sessions_left_behind",    "tenants_ended",          "history_messages_deleted",
        "history_hidden",          "history_open",           "client_id_reserved"};
    return names[kind];
}

void cost_add(json_t *counts, enum cost_kind kind, struct bytes name, uint64_t n)
{
    if (!n)
        return;
    if (!json_object_get(counts, cost_kind_name(kind)))
        json_put(counts, cost_kind_name(kind), json_object());
    json_t *names = json_object_get(counts, cost_kind_name(kind));
    char *key = mem_dup(name.p, name.n);
    json_put(names, key, json_of_u64((uint64_t)json_int(names, key, 0) + n));
    free(key);
}

/* ---- clients ---- */

void cost_trial_add(json_t *counts, const json_t *trial)
{
    const json_t *rows = json_object_get(trial, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        for (enum cost_kind kind = 0; kind < COST_KINDS; kind++)
            if (bytes_eq(json_bytes(row, "kind"), bytes_str(cost_kind_name(kind))))
                cost_add(counts, kind, json_bytes(row, "name"), (uint64_t)json_int(row, "count", 0));
    }
}

static void limited_count(json_t *listeners, const json_t *unaffected, json_t *counts)
{
    const char *id;
    json_t *loss, *key;
    size_t i;
    json_object_foreach (listeners, id, loss)
        json_array_foreach (json_object_get(loss, "limits"), i, key)
            cost_add(counts, COST_CLIENTS_LIMITED, bytes_str(json_string_value(key)),
                     (uint64_t)json_int(unaffected, id, 0));
}

static void listeners_count(const struct admin_env *env, const json_t *listeners, json_t *counts)
{
    struct io_listener_info l;
    for (uint32_t i = 0; i < io_listeners(env->conf.io); i++) {
        io_listener_info(env->conf.io, i, &l);
        if (l.is_running && json_bool(json_object_get(listeners, l.name), "ends_tenants", false))
            cost_add(counts, COST_TENANTS_ENDED, bytes_str(l.name), 1);
        if (l.is_running && json_bool(json_object_get(listeners, l.name), "closes", false))
            cost_add(counts, COST_LISTENER_CLOSED, bytes_str(l.name), 1);
    }
}

/* ---- messages ---- */

struct queue_census {
    const json_t *losses;
    json_t *counts;
};

static bool losses_name(const struct queue_census *census, const char *list, struct bytes name)
{
    return json_object_getn(json_object_get(census->losses, list), (const char *)name.p, name.n) != NULL;
}

static void on_bridge_queue(void *arg, const struct bridge_queue_info *q)
{
    const struct queue_census *census = arg;
    if (losses_name(census, "bridges", q->name))
        cost_add(census->counts, COST_BRIDGE_MESSAGES, q->name, q->messages);
    else if (losses_name(census, "discarding_bridges", q->name))
        cost_add(census->counts, COST_BRIDGE_MESSAGES_DELETED, q->name, q->messages);
}

static void on_group_backlog(void *arg, const struct backlog_info *b)
{
    const struct queue_census *census = arg;
    if (b->awaits_workers && losses_name(census, "groups", b->name.group))
        cost_add(census->counts, COST_GROUP_MESSAGES, b->name.group, b->waiting);
    else if (((b->awaits_workers || b->orphan_left_ms) &&
              losses_name(census, "expiring_groups", b->name.group)) ||
             (b->orphan_left_ms && json_bool(census->losses, "orphans_expire_sooner", false)))
        cost_add(census->counts, COST_GROUP_MESSAGES_DELETED, b->name.group, b->waiting);
}

static void backlogs_visit(struct shard *sh, void *census)
{
    backlogs_each(sh, on_group_backlog, census);
}

static void messages_count(const struct admin_env *env, const json_t *losses, json_t *counts)
{
    struct queue_census census = {losses, counts};
    const char *name;
    json_t *loss;
    json_object_foreach (json_object_get(losses, "clean_bridges"), name, loss)
        cost_add(counts, COST_BRIDGE_SESSION_DELETED, bytes_str(name), 1);
    bridge_queues_ask(env->conf.io, env->conf.node, on_bridge_queue, &census);
    shards_ask_if(env->conf.io, env->conf.node, backlogs_exist, backlogs_visit, &census);
}

/* ---- histories ---- */

static void on_history_counted(void *arg, const struct history_info *h)
{
    const struct queue_census *census = arg;
    const char *name = (const char *)h->name.p;
    const json_t *limits = json_object_getn(json_object_get(census->losses, "limits"), name, h->name.n);
    if (limits && ((uint64_t)json_int(limits, "age_ms", 0) < h->age_ms_max ||
                   (uint64_t)json_int(limits, "bytes", 0) < h->bytes_max))
        cost_add(census->counts, COST_HISTORY_MESSAGES_DELETED, h->name, h->messages);
    if (losses_name(census, "hidden", h->name))
        cost_add(census->counts, COST_HISTORY_HIDDEN, h->name, h->messages);
    if (json_is_false(json_object_getn(json_object_get(census->losses, "open"), name, h->name.n)))
        cost_add(census->counts, COST_HISTORY_OPEN, h->name, h->messages > 0);
    if (h->topic.n)
        json_object_setn_new(json_object_get(census->counts, "history_topics"), name, h->name.n,
                             json_of_bytes(h->topic));
}

static void histories_visit(struct shard *sh, void *census)
{
    histories_each(sh, on_history_counted, census);
}

static void histories_count(const struct admin_env *env, const json_t *losses, json_t *counts)
{
    struct queue_census census = {losses, counts};
    const char *name;
    json_t *is_certain;
    json_object_foreach (json_object_get(losses, "open"), name, is_certain)
        cost_add(counts, COST_HISTORY_OPEN, bytes_str(name), json_is_true(is_certain));
    json_put(counts, "history_topics", json_object());
    shards_ask_if(env->conf.io, env->conf.node, histories_exist, histories_visit, &census);
}

/* ---- reserved client ids ---- */

/* A fleet may have the prefix of tenants, so only its first ids are named. */
static void reserved_ids_visit(struct shard *sh, void *arg)
{
    enum { NAMED_IDS_MAX = 10 };
    const struct queue_census *census = arg;
    for (uint32_t i = 0; i < sh->session_slots.n; i++) {
        const struct session *s = slotmap_at(&sh->session_slots, i);
        if (!s || !client_id_is_reservable(session_id(s)) || s->has_tenant || s->is_history ||
            session_is_inactive(s))
            continue;
        const bool is_by_prefix = client_id_has_tenant_prefix(session_id(s));
        if (!losses_name(census, "reserved_ids", is_by_prefix ? bytes_str(TENANT_ID_PREFIX) : session_id(s)))
            continue;
        const json_t *named = json_object_get(census->counts, cost_kind_name(COST_CLIENT_ID_RESERVED));
        const bool is_named = !is_by_prefix || json_object_size(named) < NAMED_IDS_MAX;
        cost_add(census->counts, COST_CLIENT_ID_RESERVED,
                 is_named ? session_id(s) : bytes_str(TENANT_ID_PREFIX "..."), 1);
    }
}

static void reserved_ids_count(const struct admin_env *env, const json_t *losses, json_t *counts)
{
    struct queue_census census = {losses, counts};
    const bool has_new = json_object_size(json_object_get(losses, "reserved_ids")) != 0;
    for (uint32_t i = 0; has_new && i < io_workers(env->conf.io); i++)
        shard_ask(env->conf.io, i, reserved_ids_visit, &census);
}

json_t *cost_count(const struct admin_env *env, const json_t *values, const json_t *trial)
{
    json_t *losses = env->conf.settings_losses(env->conf.reload_ctx, values);
    if (!losses)
        return NULL;
    json_t *counts = json_object();
    listeners_count(env, json_object_get(losses, "listeners"), counts);
    limited_count(json_object_get(losses, "listeners"), json_object_get(trial, "unaffected"), counts);
    messages_count(env, losses, counts);
    histories_count(env, json_object_get(losses, "histories"), counts);
    reserved_ids_count(env, losses, counts);
    json_put(counts, "addresses", json_incref(json_object_get(losses, "addresses")));
    json_decref(losses);
    return counts;
}
