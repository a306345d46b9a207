/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/cost_count.h"

#include "node/admin/kit/ask.h"
#include "node/core/access/gate_ident.h"
#include "node/core/access/reserved_id.h"
#include "node/core/backlog/backlog_info.h"
#include "node/core/conn.h"
#include "node/core/history/info.h"
#include "node/core/roam/drain.h"
#include "node/core/session/session_tenant.h"
#include "node/core/shard_i.h"
#include "node/io/access/credentials.h"
#include "node/rights/identity.h"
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

struct listener_cost {
    const char *id;
    bool disconnects;
    uint32_t lost_logins, refused_classes;
    const json_t *limits;
    uint64_t capacity, disconnected, refused, others;
};

struct client_census {
    struct listener_cost *listeners; /* those whose clients may lose something */
    uint32_t *lost_sources;          /* as credential.origin */
    size_t listeners_n, lost_sources_n;
};

/* A connection does not remember which of the methods without a list of users has admitted it. So all that
 * may have done so are returned. */
static uint32_t client_logins(const struct conn *c)
{
    if (!c->settings->vet.n)
        return LOGIN_ANONYMOUS;
    if (c->credential.kind == CREDENTIAL_FILE)
        return 1u << VET_PASSWORD_FILE;
    if (c->credential.kind == CREDENTIAL_BUILT_IN)
        return 1u << VET_DATABASE;
    if (c->credential.kind == CREDENTIAL_SOURCE)
        return 1u << VET_SOURCES;
    return 1u << VET_CERTIFICATE | 1u << VET_PSK | 1u << VET_JWT | 1u << VET_HTTP | 1u << VET_PLUGINS |
           (c->username ? 0 : LOGIN_ANONYMOUS);
}

static uint32_t client_classes(const struct conn *c)
{
    const struct identity *identity = conn_extra(c)->identity;
    return (identity && !identity->is_psk ? CLIENTS_WITH_CERT : CLIENTS_WITHOUT_CERT) |
           (c->username ? 0u : CLIENTS_WITHOUT_USERNAME);
}

static bool client_loses_source(const struct client_census *census, const struct conn *c)
{
    for (size_t i = 0; c->credential.kind == CREDENTIAL_SOURCE && i < census->lost_sources_n; i++)
        if (census->lost_sources[i] == c->credential.origin)
            return true;
    return false;
}

static void on_client(void *arg, const struct conn *c)
{
    const struct client_census *census = arg;
    for (struct listener_cost *l = census->listeners; l < census->listeners + census->listeners_n; l++) {
        if (strcmp(l->id, c->settings->listener) != 0)
            continue;
        if (l->disconnects || client_loses_source(census, c))
            l->disconnected++;
        else if (l->lost_logins & client_logins(c) || l->refused_classes & client_classes(c) ||
                 (l->capacity && l->others == l->capacity))
            l->refused++;
        else
            l->others++;
        return;
    }
}

static void clients_visit(struct shard *sh, void *census)
{
    client_conns_each(sh, on_client, census);
}

static void clients_count(const struct admin_env *env, const json_t *losses, json_t *counts)
{
    json_t *listeners = json_object_get(losses, "listeners"),
           *sources = json_object_get(losses, "user_sources"), *loss;
    struct client_census census = {
        .listeners = mem_alloc((json_object_size(listeners) + 1) * sizeof *census.listeners),
        .lost_sources = mem_alloc((json_object_size(sources) + 1) * sizeof *census.lost_sources)};
    const char *name;
    json_object_foreach (sources, name, loss)
        census.lost_sources[census.lost_sources_n++] = credential_origin_of(name) & CREDENTIAL_ORIGIN_MASK;
    json_object_foreach (listeners, name, loss) {
        const struct listener_cost l = {.id = name,
                                        .disconnects = json_bool(loss, "disconnects", false),
                                        .lost_logins = (uint32_t)json_int(loss, "logins", 0),
                                        .refused_classes = (uint32_t)json_int(loss, "refuses", 0),
                                        .limits = json_object_get(loss, "limits"),
                                        .capacity = (uint64_t)json_int(loss, "capacity", 0)};
        if (l.disconnects || l.lost_logins || l.capacity || l.refused_classes || json_array_size(l.limits) ||
            census.lost_sources_n)
            census.listeners[census.listeners_n++] = l;
    }
    for (uint32_t i = 0; census.listeners_n && i < io_workers(env->conf.io); i++)
        shard_ask(env->conf.io, i, clients_visit, &census);
    for (const struct listener_cost *l = census.listeners; l < census.listeners + census.listeners_n; l++) {
        cost_add(counts, COST_CLIENTS_DISCONNECTED, bytes_str(l->id), l->disconnected);
        cost_add(counts, COST_CLIENTS_REFUSED, bytes_str(l->id), l->refused);
        for (size_t i = 0; i < json_array_size(l->limits); i++)
            cost_add(counts, COST_CLIENTS_LIMITED, bytes_str(json_string_value(json_array_get(l->limits, i))),
                     l->others);
    }
    free(census.lost_sources);
    free(census.listeners);
}

static void listeners_count(const struct admin_env *env, const json_t *listeners, json_t *counts)
{
    struct io_listener_info l;
    for (uint32_t i = 0; i < io_listeners(env->conf.io); i++) {
        io_listener_info(env->conf.io, i, &l);
        if (l.is_running && !json_bool(json_object_get(listeners, l.name), "has_tenants", true))
            cost_add(counts, COST_TENANTS_ENDED, bytes_str(l.name), 1);
        if (l.is_running && json_bool(json_object_get(listeners, l.name), "closes", false))
            cost_add(counts, COST_LISTENER_CLOSED, bytes_str(l.name), 1);
    }
}

/* ---- sessions ---- */

struct session_census {
    json_t *turned_on, *turned_off; /* {ID: true} of the listeners that gain tenants; lose or remount them */
    uint64_t left_behind;
};

/* Clients get other ids when their listener turns tenants on or off. A session that does not remember its
 * listener counts too. */
static void sessions_visit(struct shard *sh, void *arg)
{
    struct session_census *census = arg;
    for (uint32_t i = 0; i < sh->session_slots.n; i++) {
        const struct session *s = slotmap_at(&sh->session_slots, i);
        if (!s || !s->expiry_s || session_is_hidden(s) || session_is_inactive(s) ||
            client_id_is_bridge(session_id(s)))
            continue;
        const struct bytes id =
            s->conn ? bytes_str(s->conn->settings->listener) : gate_ident_record(s->ident).listener;
        const json_t *losing = session_tenant(s).n ? census->turned_off : census->turned_on;
        census->left_behind +=
            id.n ? json_object_getn(losing, (const char *)id.p, id.n) != NULL : json_object_size(losing) > 0;
    }
}

static void sessions_count(const struct admin_env *env, json_t *listeners, json_t *counts)
{
    struct session_census census = {json_object(), json_object(), 0};
    const char *id;
    json_t *loss;
    json_object_foreach (listeners, id, loss)
        if (json_object_get(loss, "has_tenants") || json_bool(loss, "remounts", false))
            json_put(json_bool(loss, "has_tenants", false) ? census.turned_on : census.turned_off, id,
                     json_true());
    const bool is_changed = json_object_size(census.turned_on) || json_object_size(census.turned_off);
    for (uint32_t i = 0; is_changed && i < io_workers(env->conf.io); i++)
        shard_ask(env->conf.io, i, sessions_visit, &census);
    cost_add(counts, COST_SESSIONS_LEFT_BEHIND, bytes_str("client_attrs"), census.left_behind);
    json_decref(census.turned_on);
    json_decref(census.turned_off);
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

json_t *cost_count(const struct admin_env *env, const json_t *values)
{
    json_t *losses = env->conf.settings_losses(env->conf.reload_ctx, values);
    if (!losses)
        return NULL;
    json_t *counts = json_object();
    listeners_count(env, json_object_get(losses, "listeners"), counts);
    clients_count(env, losses, counts);
    sessions_count(env, json_object_get(losses, "listeners"), counts);
    messages_count(env, losses, counts);
    histories_count(env, json_object_get(losses, "histories"), counts);
    reserved_ids_count(env, losses, counts);
    json_put(counts, "addresses", json_incref(json_object_get(losses, "addresses")));
    json_decref(losses);
    return counts;
}
