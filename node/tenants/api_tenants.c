/* SPDX-License-Identifier: Apache-2.0 */
/* The routes of tenants. Tenants are not stored, so each node finds them in the ids of its sessions. */
#include "node/admin/fan.h"
#include "node/admin/kit/act.h"
#include "node/admin/kit/ask.h"
#include "node/admin/walk.h"
#include "node/limits/admin/api_limits.h"
#include "proto/base/clock.h"
#include "proto/base/tenant_id.h"

#include <stdlib.h>

/* ---- rows ---- */

enum { TENANT_COUNTS = 5 };
static const char *const count_names[TENANT_COUNTS] = {"connections", "sessions", "subscriptions",
                                                       "mqueue_len", "mqueue_bytes"};

/* `rows` has the names of tenants as its keys. */
static void counts_add(json_t *rows, struct bytes tenant, const uint64_t counts[TENANT_COUNTS])
{
    json_t *row = json_object_getn(rows, (const char *)tenant.p, tenant.n);
    if (!row) {
        row = json_pack("{so}", "tenant", json_of_bytes(tenant));
        json_object_setn_new_nocheck(rows, (const char *)tenant.p, tenant.n, row);
    }
    for (unsigned i = 0; i < TENANT_COUNTS; i++)
        json_put(row, count_names[i], json_of_u64((uint64_t)json_int(row, count_names[i], 0) + counts[i]));
}

static json_t *rows_listed(json_t *rows)
{
    json_t *list = json_array(), *row;
    const char *name;
    json_object_foreach (rows, name, row)
        json_push(list, json_incref(row));
    return list;
}

/* ---- this node's part: {"tenants": [...], "limits": [...]} ---- */

struct tenant_walk {
    struct bytes tenant; /* n 0: all */
    char *id_prefix;
    bool disconnects;
    uint32_t shard, place;
    struct inspect_buf buf;
    json_t *rows;
    struct limits_survey *survey; /* NULL: the limits are not asked for */
};

static void tenant_walk_free(void *state)
{
    struct tenant_walk *w = state;
    if (w->survey)
        limits_survey_free(w->survey);
    inspect_buf_fini(&w->buf);
    json_decref(w->rows);
    free(w->id_prefix);
    free(w);
}

/* Returns the next session in the buffer that the call is about, or NULL. */
static const struct inspect_session *tenant_walk_next(const struct tenant_walk *w, size_t *at)
{
    const struct inspect_session *s;
    while ((s = inspect_next(&w->buf, at))) {
        const struct bytes tenant = inspect_session_tenant(s);
        if (tenant.n && (!w->tenant.n || bytes_eq(tenant, w->tenant)))
            break;
    }
    return s;
}

/* Runs on the shard. */
static void tenant_walk_read(struct shard *sh, void *arg)
{
    struct tenant_walk *w = arg;
    struct inspect_want want = {.like_id = bytes_str(w->id_prefix)};
    const struct inspect_session *s;
    w->buf.n = 0;
    if (inspect_sessions(sh, &w->place, &want, &w->buf) != INSPECT_MORE) {
        w->shard++;
        w->place = 0;
    }
    for (size_t at = 0; w->disconnects && (s = tenant_walk_next(w, &at));)
        act_kick(sh, &(struct act){.client_id = inspect_session_id(s)});
}

static bool tenant_walk_step(struct api_call *c)
{
    struct tenant_walk *w = c->state;
    const uint32_t shards = io_workers(c->env->conf.io);
    const struct inspect_session *s;
    if (w->shard == shards) {
        api_reply(c, 200,
                  json_pack("{so so*}", "tenants", rows_listed(w->rows), "limits",
                            w->survey ? limit_rows_new(c, w->survey, w->tenant) : NULL));
        return false;
    }
    shard_ask(c->env->conf.io, w->shard, tenant_walk_read, w);
    for (size_t at = 0; (s = tenant_walk_next(w, &at));)
        counts_add(w->rows, inspect_session_tenant(s),
                   (const uint64_t[]){s->is_connected, 1, s->subs_n, s->queued, s->queued_bytes});
    if (w->shard == shards && w->survey)
        c->step_pause_ms = limit_rows_span_ms(c);
    return true;
}

static struct tenant_walk *tenant_walk_begin(struct api_call *c, struct bytes tenant)
{
    struct tenant_walk *w = c->state = mem_alloc(sizeof *w);
    *w = (struct tenant_walk){.tenant = tenant,
                              .id_prefix = tenant.n ? client_id_full_new(tenant, bytes_str(""))
                                                    : mem_text(TENANT_ID_PREFIX),
                              .buf = inspect_buf_prefaulted(),
                              .rows = json_object()};
    c->state_free = tenant_walk_free;
    c->step = tenant_walk_step;
    return w;
}

static void list_run(struct api_call *c)
{
    tenant_walk_begin(c, bytes_str(""));
}

static void show_run(struct api_call *c)
{
    tenant_walk_begin(c, api_param_bytes(c, 0))->survey =
        limits_survey_new(node_conf(c->env->conf.node)->limits, mono_ms());
}

/* An empty name must not stand for all tenants here. */
static void disconnect_run(struct api_call *c)
{
    const struct bytes tenant = api_param_bytes(c, 0);
    tenant_walk_begin(c, tenant)->disconnects = tenant.n > 0;
}

/* ---- the cluster's answer ---- */

/* Returns the elements that all parts have in an array of this name. */
static json_t *parts_join(const struct api_call *c, const char *name)
{
    json_t *all = json_array();
    for (size_t i = 0; i < json_array_size(c->parts); i++)
        json_array_extend(all, json_object_get(json_object_get(json_array_get(c->parts, i), "answer"), name));
    return all;
}

/* Returns the sums of all nodes, by the names of the tenants. */
static json_t *parts_sum(const struct api_call *c)
{
    json_t *parts = parts_join(c, "tenants"), *rows = json_object(), *row;
    uint64_t counts[TENANT_COUNTS];
    size_t at;
    json_array_foreach (parts, at, row) {
        for (unsigned i = 0; i < TENANT_COUNTS; i++)
            counts[i] = (uint64_t)json_int(row, count_names[i], 0);
        if (json_str(row, "tenant"))
            counts_add(rows, json_bytes(row, "tenant"), counts);
    }
    json_decref(parts);
    return rows;
}

static void list_merge(struct api_call *c)
{
    json_t *rows = parts_sum(c), *list = rows_listed(rows);
    order_rows(list, "tenant", ORDER_ASCENDING);
    fan_page(c, list);
    json_decref(rows);
}

static void tenant_not_found(struct api_call *c)
{
    api_fail(c, 404, "NOT_FOUND", "No session belongs to this tenant.");
}

static void show_merge(struct api_call *c)
{
    json_t *rows = parts_sum(c), *limits = limit_rows_merge(parts_join(c, "limits"));
    if (json_array_size(limits) && *api_param(c, 0)) /* its retained messages may outlive its sessions */
        counts_add(rows, api_param_bytes(c, 0), (const uint64_t[TENANT_COUNTS]){0});
    json_t *row = json_object_get(rows, api_param(c, 0));
    if (row) {
        json_object_set(row, "limits", limits);
        api_reply(c, 200, json_incref(row));
    } else {
        tenant_not_found(c);
    }
    json_decref(limits);
    json_decref(rows);
}

static void disconnect_merge(struct api_call *c)
{
    json_t *rows = parts_sum(c), *row = json_object_get(rows, api_param(c, 0));
    if (row)
        api_reply(c, 200, json_pack("{sO}", "disconnected", json_object_get(row, "connections")));
    else
        tenant_not_found(c);
    json_decref(rows);
}

/* ---- the table ---- */

API_SHAPE(tenant_shape, "tenant", API_HAS("tenant", STRING, "The tenant's name"),
          API_HAS("connections", INT, "Connected clients"),
          API_HAS("sessions", INT, "Sessions, connected or not"),
          API_HAS("subscriptions", INT, "Subscriptions of these sessions"),
          API_HAS("mqueue_len", INT, "Messages in their queues"),
          API_HAS("mqueue_bytes", INT, "Bytes in their queues"),
          API_MAY_OF("limits", ARRAY, limit_row_shape,
                     "What the tenant and its users use of their limits; not in a list"));
API_SHAPE(disconnected_shape, "tenant_disconnected",
          API_HAS("disconnected", INT, "Connections that were ended"));
static const struct api_field tenants_query[] = {
    WALK_PAGE_FIELDS,
    ORDER_FIELDS("tenant|connections|sessions|subscriptions|mqueue_len|mqueue_bytes", "the tenant's name"),
    {0},
};

const struct api_route api_routes_tenants[] = {
    {.method = API_GET,
     .path = "/tenants",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list_run,
     .merge = list_merge,
     .query = tenants_query,
     .answer = API_PAGE,
     .shape = &tenant_shape,
     .tag = "Clients",
     .summary = "A page of the tenants that have sessions"},
    {.method = API_GET,
     .path = "/tenants/{tenant}",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = show_run,
     .merge = show_merge,
     .answer = API_ONE,
     .shape = &tenant_shape,
     .tag = "Clients",
     .summary = "One tenant, with its usage of the limits",
     .refusals = "404 NOT_FOUND"},
    {.method = API_POST,
     .path = "/tenants/{tenant}/disconnect",
     .scope = API_ALL,
     .role = API_ADMIN,
     .run = disconnect_run,
     .merge = disconnect_merge,
     .answer = API_ONE,
     .shape = &disconnected_shape,
     .tag = "Clients",
     .summary = "End the connections of a tenant, and keep its sessions",
     .refusals = "404 NOT_FOUND"},
    {0},
};
