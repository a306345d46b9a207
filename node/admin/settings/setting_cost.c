/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_cost.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/presence.h"
#include "node/admin/settings/cost_count.h"
#include "node/admin/settings/section_cost.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "proto/base/mem.h"

#include <stdlib.h>

static json_t *own_answer(const struct admin_env *env, const json_t *change)
{
    json_t *keys = json_object_get(change, "settings");
    const bool reloads = json_object_size(keys) || json_object_size(json_object_get(change, "switches"));
    const bool skips_clients = json_bool(change, "skips_clients", false);
    if (!env->stored_settings)
        return json_pack("{sn sn}", "cost", "trial");
    json_t *values = reloads ? setting_values_with(env->stored_settings, keys) : NULL, *counts = NULL;
    json_t *trial = skips_clients ? NULL : env->conf.clients_try(env, values, change);
    if (trial || skips_clients)
        counts = json_object_size(keys) ? cost_count(env, values, trial) : json_object();
    if (counts)
        cost_trial_add(counts, trial);
    json_decref(values);
    return json_pack("{so? so?}", "cost", counts, "trial", trial);
}

bool setting_cost_serve(struct admin_env *env, const struct peer_request *r)
{
    const json_t *one = json_object_get(r->json, "setting_cost");
    json_t *change = json_incref(json_object_get(r->json, "change_cost"));
    size_t n;
    if (!change && json_str(one, "key"))
        change = json_pack("{s{sO}}", "settings", json_str(one, "key"), json_object_get(one, "state"));
    if (!change)
        return false;
    json_t *answer = own_answer(env, change);
    json_decref(change);
    char *text = json_text(answer, &n);
    r->done(r->arg, bytes_of(text, n));
    free(text);
    json_decref(answer);
    return true;
}

/* A partition that two nodes have led has moved between their trials. */
static void partitions_add(struct setting_cost *cost, const json_t *trial)
{
    const uint64_t led = (uint64_t)json_int(trial, "partitions_led", 0);
    cost->partitions |= (uint64_t)json_int(trial, "partitions", 0);
    cost->partitions_moved |= (uint64_t)json_int(trial, "partitions_moved", 0) | (led & cost->partitions_led);
    cost->partitions_led |= led;
}

static void part_add(struct setting_cost *cost, const char *node, const json_t *answer)
{
    const json_t *counts = json_object_get(answer, "cost"), *trial = json_object_get(answer, "trial");
    const char *name;
    json_t *n;
    trial_rows_merge(&cost->rows, json_object_get(trial, "rows"));
    partitions_add(cost, trial);
    cost->judged += (uint64_t)json_int(trial, "judged", 0);
    cost->known += (uint64_t)json_int(trial, "known", 0);
    if (!json_is_object(counts))
        fan_name_put(cost->not_counted, node);
    for (enum cost_kind kind = 0; kind < COST_KINDS; kind++)
        json_object_foreach (json_object_get(counts, cost_kind_name(kind)), name, n)
            cost_add(cost->counts, kind, bytes_str(name), (uint64_t)json_integer_value(n));
    json_object_foreach (json_object_get(counts, "addresses"), name, n)
        if (strchr(name, ':') && json_str(n, "bind") &&
            (!json_str(n, "fault") || !json_object_get(cost->addresses, name)))
            json_put(cost->addresses, name, json_incref(n));
    section_costs_merge(cost->counts, cost->reports, counts);
}

const json_t *setting_cost_unusable_address(const struct setting_cost *cost, const char *key)
{
    char section[SETTING_KEY_MAX + 1];
    const char *id;
    json_t *trial;
    json_object_foreach (cost->addresses, id, trial)
        if (json_str(trial, "fault") && strcmp(setting_listener_key(section, id), key) == 0)
            return trial;
    return NULL;
}

/* ---- rounds ---- */

static void round_fini(struct setting_cost *cost)
{
    trial_rows_fini(&cost->rows);
    json_decref(cost->too_old);
    json_decref(cost->counts);
    json_decref(cost->not_counted);
    json_decref(cost->addresses);
    json_decref(cost->reports);
}

static void on_cost_pause_end(void *arg);

/* Returns true after the last part of the last round. */
static bool part_end(struct setting_cost *cost)
{
    enum { ROUND_PAUSE_MS = 200 };
    if (--cost->waiting)
        return false;
    const struct api *api = cost->api;
    const uint64_t unsure = (cost->partitions & ~cost->partitions_led) | cost->partitions_moved;
    if (json_array_size(cost->too_old) || !unsure)
        return true;
    if (api->peers && !api->is_stopping && presence_expects_leader(api->env, cost->since_ms)) {
        cost->waiting = 1;
        peers_pause(api->peers, ROUND_PAUSE_MS, on_cost_pause_end, cost);
        return false;
    }
    trial_rows_add(&cost->rows,
                   (struct row_key){.kind = ROW_SESSIONS_UNKNOWN, .name = bytes_str("partitions")},
                   (uint64_t)__builtin_popcountll(unsure));
    return true;
}

struct cost_question {
    struct setting_cost *cost;
    char *node;
};

static void on_cost_answer(void *arg, enum err e, struct bytes text)
{
    struct cost_question *q = arg;
    struct setting_cost *cost = q->cost;
    json_t *answer = e == OK && text.n ? json_loadb((const char *)text.p, text.n, 0, NULL) : NULL;
    part_add(cost, q->node, answer);
    if (e == OK && !json_object_get(answer, "trial"))
        fan_name_put(cost->too_old, q->node);
    json_decref(answer);
    free(q->node);
    free(q);
    if (part_end(cost))
        cost->done(cost->arg);
}

/* The other nodes are asked first, so that all count at the same time. The caller ends this node's part. */
static void round_begin(struct setting_cost *cost)
{
    enum { REQUEST_BYTES_MAX = 32 << 20 };
    const struct api *api = cost->api;
    json_t *others = fan_others(api->env);
    size_t n;
    char *text = json_text(cost->request, &n);
    round_fini(cost);
    *cost = (struct setting_cost){.done = cost->done,
                                  .arg = cost->arg,
                                  .api = cost->api,
                                  .request = cost->request,
                                  .since_ms = cost->since_ms,
                                  .too_old = json_array(),
                                  .counts = json_object(),
                                  .not_counted = json_array(),
                                  .addresses = json_object(),
                                  .reports = json_object(),
                                  .waiting = 1};
    for (size_t i = 0; api->peers && i < json_array_size(others); i++) {
        struct cost_question *q = mem_alloc(sizeof *q);
        const char *node = json_string_value(json_array_get(others, i));
        *q = (struct cost_question){cost, mem_text(node)};
        cost->waiting++;
        if (n > REQUEST_BYTES_MAX)
            on_cost_answer(q, ERR_LIMIT, bytes_of(NULL, 0));
        else
            peers_ask(api->peers, node, bytes_of(text, n), PEERS_REPEATABLE, on_cost_answer, q);
    }
    json_t *own = own_answer(api->env, json_object_get(cost->request, "change_cost"));
    part_add(cost, node_conf(api->env->conf.node)->name, own);
    free(text);
    json_decref(own);
    json_decref(others);
}

/* A node that stops answers with the last round's sums. */
static void on_cost_pause_end(void *arg)
{
    struct setting_cost *cost = arg;
    if (!cost->api->is_stopping)
        round_begin(cost);
    if (part_end(cost))
        cost->done(cost->arg);
}

static json_t *cost_request_new(json_t *change)
{
    json_t *keys = json_object_get(change, "settings");
    void *one = json_object_size(keys) == 1 ? json_object_iter(keys) : NULL;
    return json_pack(
        "{so so*}", "change_cost", change, "setting_cost",
        one ? json_pack("{ss sO}", "key", json_object_iter_key(one), "state", json_object_iter_value(one))
            : NULL);
}

bool setting_cost_begin(struct setting_cost *cost, struct api *api, json_t *change, void (*done)(void *arg),
                        void *arg)
{
    *cost = (struct setting_cost){
        .done = done, .arg = arg, .api = api, .request = cost_request_new(change), .since_ms = mono_ms()};
    round_begin(cost);
    return !part_end(cost);
}

void setting_cost_fini(struct setting_cost *cost)
{
    round_fini(cost);
    json_decref(cost->request);
}

/* ---- words ---- */

static json_t *cost_text(enum cost_kind kind, const char *name, long long n)
{
    switch (kind) {
    case COST_LISTENER_CLOSED:
        return json_sprintf("nodes on which the listener %s closes its address: %lld", name, n);
    case COST_CLIENTS_DISCONNECTED:
        return json_sprintf("clients of the listener %s that are disconnected: %lld", name, n);
    case COST_CLIENTS_REFUSED:
        return json_sprintf("clients of the listener %s that may be refused at their next login: %lld", name,
                            n);
    case COST_CLIENTS_LIMITED:
        return json_sprintf("clients that get a stricter %s at their next login: %lld", name, n);
    case COST_SESSIONS_LEFT_BEHIND:
        return json_sprintf("old sessions whose clients get new ones, without the queued messages: %lld", n);
    case COST_TENANTS_ENDED:
        return json_sprintf(
            "tenants are no longer isolated: clients of the listener %s can reach the topics of all tenants",
            name);
    case COST_CLIENT_ID_RESERVED:
    case COST_KINDS:
        break;
    }
    return json_sprintf(
        "clients that are refused and lose their session, as the id %s becomes reserved: %lld", name, n);
}

json_t *setting_cost_rows(const json_t *counts)
{
    json_t *rows = json_array(), *n;
    const char *name;
    for (enum cost_kind kind = 0; kind < COST_KINDS; kind++) {
        json_object_foreach (json_object_get(counts, cost_kind_name(kind)), name, n)
            json_push(rows, json_pack("{ss ss sO so}", "kind", cost_kind_name(kind), "name", name, "count", n,
                                      "text", cost_text(kind, name, json_integer_value(n))));
        section_cost_rows_add(rows, counts, cost_kind_name(kind));
    }
    section_cost_rows_add(rows, counts, NULL);
    return rows;
}

/* The counts have these rows too, but without the ids of their clients. */
static void counted_clients_name(json_t *rows, const struct trial_rows *found)
{
    json_t *named = trial_rows_json(found, 0, ROW_STRANGERS), *from, *to;
    size_t i, k;
    json_array_foreach (named, i, from)
        json_array_foreach (rows, k, to)
            if (bytes_eq(json_bytes(from, "kind"), json_bytes(to, "kind")) &&
                bytes_eq(json_bytes(from, "name"), json_bytes(to, "name")))
                json_object_update_missing(to, from);
    json_decref(named);
}

/* A listener's row tenants_ended says already that its clients reach other tenants. */
static void repeated_rows_drop(json_t *found, const json_t *counts)
{
    const json_t *ended = json_object_get(counts, cost_kind_name(COST_TENANTS_ENDED));
    for (size_t i = json_array_size(found); i-- > 0;) {
        const json_t *row = json_array_get(found, i);
        if (bytes_eq(json_bytes(row, "stranger"), bytes_str("other_tenant")) &&
            json_object_get(ended, json_str(row, "name")))
            json_array_remove(found, i);
    }
}

json_t *setting_cost_put(const struct setting_cost *cost, json_t *answer)
{
    json_t *rows = setting_cost_rows(cost->counts),
           *found = trial_rows_json(&cost->rows, ROW_STRANGERS, ROW_LOGIN_UNKNOWN);
    json_t *unknown = trial_rows_json(&cost->rows, ROW_LOGIN_UNKNOWN, ROW_KINDS);
    counted_clients_name(rows, &cost->rows);
    repeated_rows_drop(found, cost->counts);
    json_array_extend(rows, found);
    json_decref(found);
    json_put(answer, "dry_run", json_true());
    json_put(answer, "cost", rows);
    json_put(answer, "not_counted", json_incref(cost->not_counted));
    if (json_array_size(unknown))
        json_put(answer, "unknown", json_incref(unknown));
    json_decref(unknown);
    if (json_array_size(cost->too_old))
        json_put(answer, "too_old", json_incref(cost->too_old));
    if (cost->judged < cost->known)
        json_put(
            answer, "sample",
            json_pack("{so so}", "judged", json_of_u64(cost->judged), "known", json_of_u64(cost->known)));
    return answer;
}

/* ---- the answer of a dry run ---- */

struct cost_reply {
    struct setting_cost cost;
    json_t *answer;
};

static void cost_reply_free(void *state)
{
    struct cost_reply *r = state;
    setting_cost_fini(&r->cost);
    json_decref(r->answer);
    free(r);
}

static bool cost_reply_step(struct api_call *c)
{
    const struct cost_reply *r = c->state;
    api_reply(c, 200, setting_cost_put(&r->cost, json_incref(r->answer)));
    return false;
}

void setting_cost_wake(void *call)
{
    api_call_wake(call);
}

void cost_reply(struct api_call *c, json_t *change, json_t *answer)
{
    if (c->state)
        c->state_free(c->state);
    struct cost_reply *r = c->state = mem_alloc(sizeof *r);
    c->state_free = cost_reply_free;
    r->answer = answer;
    c->is_waiting = setting_cost_begin(&r->cost, c->api, change, setting_cost_wake, c);
    c->step = c->is_waiting ? cost_reply_step : NULL;
    if (!c->is_waiting)
        cost_reply_step(c);
}
