/* SPDX-License-Identifier: Apache-2.0 */
#include "node/notify/admin/notifier.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/health/alarm_help.h"
#include "node/file/file_replace.h"
#include "node/kit/merge.h"
#include "node/notify/admin/delivery.h"
#include "node/notify/admin/settings.h"
#include "node/notify/admin/wording.h"
#include "node/notify/problems.h"
#include "node/notify/receipts.h"
#include "node/notify/tracker.h"
#include "node/retry/suspicion.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>

extern const struct api_route api_routes_health[];

#define CLAIM_REQUEST "webhook_claim"
#define CLAIM_ANSWER  "{\"claimed\":true}"

enum {
    POLL_MS = 1500,  /* every second tick */
    STALL_MS = 3000, /* without a tick */
    RIVAL_PAUSE_MS_MAX = 2000,
    DINGTALK_PAUSE_MS = 3100, /* a robot takes 20 messages a minute */
};

/* ---- receipts ---- */

static const char *receipts_path(const struct notifier *n, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/notifications", n->env->conf.data_dir);
    return out;
}

static void table_merge(void *notifier, const json_t *items)
{
    const struct notifier *n = notifier;
    char path[PATH_MAX];
    size_t size;
    if (!receipts_merge(n->receipts, items))
        return;
    char *text = json_text(n->receipts, &size);
    if (!file_replace(receipts_path(n, path), bytes_of(text, size), 0600))
        LOG(n->env->conf.log, LOG_WARNING, "notification receipts not written error=\"%s\"", strerror(errno));
    free(text);
}

static void table_items(void *notifier, const bool *buckets, json_t *out)
{
    (void)buckets;
    json_array_extend(out, ((struct notifier *)notifier)->receipts);
}

static void table_digest(void *notifier, char out[TABLE_DIGEST_N])
{
    receipts_digest(((struct notifier *)notifier)->receipts, out);
}

struct table notifier_table(struct notifier *n)
{
    return (struct table){.name = "receipts",
                          .sync = TABLE_SYNC_DIGEST,
                          .ctx = n,
                          .items = table_items,
                          .merge = table_merge,
                          .digest = table_digest};
}

/* ---- sending ---- */

static void claim_release(void *hook)
{
    struct webhook *h = hook;
    json_decref(h->notification);
    h->notification = NULL;
    h->is_claimed = false;
}

static void on_accepted(struct webhook *h)
{
    const struct admin_env *env = h->notifier->env;
    json_t *items = json_pack("[O]", h->notification);
    char name[LOG_ESCAPED_MAX];
    LOG(env->conf.log, LOG_INFO, "notification sent hook=%s status=%s alarm=\"%s\"", h->name,
        receipt_is_firing(h->notification) ? "firing" : "resolved",
        log_escape(name, json_bytes(json_object_get(h->notification, "problem"), "name")));
    h->sent++;
    h->failures_in_row = 0;
    table_merge(h->notifier, items);
    json_decref(items);
    if (!replica_tell(env->api ? env->api->replica : NULL, json_incref(h->notification), claim_release, h))
        claim_release(h);
}

static void on_delivery_end(void *delivery)
{
    struct delivery *d = delivery;
    struct webhook *h = d->owner;
    memcpy(h->error, d->error, sizeof h->error);
    h->paused_ms =
        mono_ms() + d->retry_after_ms + (webhook_format(d->keys) == FORMAT_DINGTALK ? DINGTALK_PAUSE_MS : 0);
    if (*d->error) {
        h->failed++;
        h->retry_ms = h->paused_ms + RIVAL_PAUSE_MS_MAX +
                      retry_backoff_ms(h->failures_in_row++); /* another node may reach the hook */
        claim_release(h);
    } else {
        on_accepted(h);
    }
    delivery_free(d);
}

static bool send_begin(struct webhook *h)
{
    struct notifier *n = h->notifier;
    h->notification =
        n->env->api && h->keys ? tracker_next(h->tracker, n->receipts, (int64_t)wall_ms()) : NULL;
    if (!h->notification)
        return false;
    json_t *message =
        wording_of_notification(h->notification, n->env->conf.cluster_name, json_str(h->keys, "language"));
    struct delivery *d = delivery_new(n->env, h->keys, message, h);
    n->sender = n->sender ? n->sender : offload_new(n->env->base);
    if (offload_run(n->sender, delivery_run, on_delivery_end, d))
        return true;
    delivery_free(d);
    return false;
}

/* A peer that does not answer has no claim: a duplicate is better than no message. */
static void on_claim_answer(void *hook, enum err e, struct bytes answer)
{
    struct webhook *h = hook;
    h->has_rival |= e == OK && bytes_eq(answer, bytes_str(CLAIM_ANSWER));
    if (--h->asked)
        return;
    if (h->has_rival)
        h->retry_ms = mono_ms() + randombytes_uniform(RIVAL_PAUSE_MS_MAX);
    if (h->has_rival || !send_begin(h))
        claim_release(h);
}

static void claim_begin(struct webhook *h)
{
    const struct admin_env *env = h->notifier->env;
    json_t *others = env->api->peers ? fan_others(env) : NULL;
    char request[64];
    snprintf(request, sizeof request, "{\"" CLAIM_REQUEST "\":\"%s\"}", h->id);
    h->is_claimed = true;
    h->has_rival = false;
    h->asked = (uint32_t)json_array_size(others) + 1;
    for (size_t i = 0; i < json_array_size(others); i++)
        peers_ask(env->api->peers, json_string_value(json_array_get(others, i)), bytes_str(request),
                  PEERS_REPEATABLE, on_claim_answer, h);
    json_decref(others);
    on_claim_answer(h, OK, bytes_str(""));
}

static bool webhook_is_held(const struct webhook *h)
{
    return h->is_claimed || mono_ms() < h->paused_ms;
}

static struct webhook *webhook_of_id(const struct notifier *n, const char *id)
{
    list_each (l, &n->hooks)
        if (strcmp(container_of(l, struct webhook, link)->id, id) == 0)
            return container_of(l, struct webhook, link);
    return NULL;
}

bool notifier_serve(const struct notifier *n, const struct peer_request *r)
{
    if (!json_str(r->json, CLAIM_REQUEST))
        return false;
    const struct webhook *h = webhook_of_id(n, json_str(r->json, CLAIM_REQUEST));
    r->done(r->arg, bytes_str(h && webhook_is_held(h) ? CLAIM_ANSWER : "{}"));
    return true;
}

/* ---- the alarms of all nodes ---- */

static void client_alarms_mark(const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        const struct alarm_help *help = alarm_help_find(option_text(row, "name", ""));
        if (help && strstr(help->name, "/CLIENTID"))
            json_put(row, "per_client", json_true());
    }
}

static void nodes_update(struct notifier *n, const json_t *reports, const json_t *missing)
{
    const int64_t arrived_ms = (int64_t)(n->nodes ? mono_ms() : n->started_ms);
    json_t *nodes = json_object();
    for (size_t i = 0; i < json_array_size(missing); i++)
        json_put(nodes, json_string_value(json_array_get(missing, i)), json_false());
    for (size_t i = 0; i < json_array_size(reports); i++) {
        const char *name = option_text(json_array_get(reports, i), "node", "");
        json_put(nodes, name, json_integer(json_int(n->nodes, name, arrived_ms)));
    }
    json_decref(n->nodes);
    n->nodes = nodes;
}

/* A node that has stalled counts as one that has just returned, as it does on the other nodes. */
static void own_stall_discount(struct notifier *n)
{
    const uint64_t gap_ms = mono_ms() - n->awake_ms;
    n->awake_ms += gap_ms;
    if (gap_ms < STALL_MS || !n->nodes)
        return;
    json_put(n->nodes, node_conf(n->env->conf.node)->name, json_integer((json_int_t)n->awake_ms));
    list_each (l, &n->hooks)
        tracker_on_stall(container_of(l, struct webhook, link)->tracker, (int64_t)gap_ms);
}

/* Only the other hooks hear that this one fails. */
static void webhook_observe(const struct webhook *h, json_t *problems)
{
    char own[ALARM_NAME_MAX];
    const struct tracker_view v = {.problems = json_copy(problems),
                                   .nodes = h->notifier->nodes,
                                   .receipts = h->notifier->receipts,
                                   .now_ms = (int64_t)mono_ms(),
                                   .wall_ms = (int64_t)wall_ms(),
                                   .delay_ms = option_int(h->keys, "delay"),
                                   .restart_ms = option_int(h->keys, "restart_time")};
    snprintf(own, sizeof own, "notification_failing/%s", h->name);
    json_object_del(v.problems, own);
    tracker_observe(h->tracker, &v);
    json_decref(v.problems);
}

static void on_reports(void *notifier, const json_t *missing)
{
    struct notifier *n = notifier;
    const json_t *reports = n->poll->answer;
    for (size_t i = 0; i < json_array_size(reports); i++) {
        client_alarms_mark(json_object_get(json_array_get(reports, i), "problems"));
        client_alarms_mark(json_object_get(json_array_get(reports, i), "notices"));
    }
    own_stall_discount(n);
    nodes_update(n, reports, missing);
    json_t *problems = problems_of_reports(reports);
    list_each (l, &n->hooks)
        if (json_array_size(reports) && container_of(l, struct webhook, link)->keys)
            webhook_observe(container_of(l, struct webhook, link), problems);
    json_decref(problems);
    api_call_free(n->poll);
    n->poll = NULL;
}

/* ---- the hooks ---- */

static void webhook_id_write(char out[WEBHOOK_ID_N], const char *name, const json_t *keys)
{
    snprintf(out, WEBHOOK_ID_N, "%llx",
             (unsigned long long)(merge_hash(bytes_str(name)) ^ merge_hash(json_bytes(keys, "url"))));
}

struct webhook *notifier_find(const struct notifier *n, const char *name, const json_t *keys)
{
    char id[WEBHOOK_ID_N];
    webhook_id_write(id, name, keys);
    return webhook_of_id(n, id);
}

static void webhook_add(struct notifier *n, const char *name, const json_t *keys)
{
    struct webhook *h = mem_alloc(sizeof *h);
    *h = (struct webhook){.notifier = n, .name = mem_text(name)};
    webhook_id_write(h->id, name, keys);
    h->tracker = tracker_new(h->id);
    list_push(&n->hooks, &h->link);
}

static void webhook_free(struct webhook *h)
{
    list_del(&h->link);
    tracker_free(h->tracker);
    json_decref(h->keys);
    free(h->name);
    free(h);
}

static void settings_follow(struct notifier *n)
{
    json_t *all = webhooks_in_force(n->env), *keys;
    const char *name;
    json_object_foreach (all, name, keys)
        if (json_bool(keys, "enable", true) && !notifier_find(n, name, keys))
            webhook_add(n, name, keys);
    list_each (l, &n->hooks) {
        struct webhook *h = container_of(l, struct webhook, link);
        keys = json_object_get(all, h->name);
        json_decref(h->keys);
        h->keys = json_bool(keys, "enable", false) && notifier_find(n, h->name, keys) == h ? json_incref(keys)
                                                                                           : NULL;
    }
}

void notifier_tick(struct notifier *n)
{
    own_stall_discount(n);
    settings_follow(n);
    if (!list_is_empty(&n->hooks) && !n->poll && mono_ms() >= n->poll_ms) {
        n->poll_ms = mono_ms() + POLL_MS;
        n->poll = api_call_new(n->env->api, api_routes_health);
        fan_run(n->poll, on_reports, n);
    }
    list_each_safe (l, &n->hooks) {
        struct webhook *h = container_of(l, struct webhook, link);
        if (!h->keys && !h->is_claimed) {
            webhook_free(h);
        } else if (!tracker_due_count(h->tracker, n->receipts)) {
            h->error[0] = 0;
            h->retry_ms = h->failures_in_row = 0;
        } else if (!webhook_is_held(h) && mono_ms() >= h->retry_ms) {
            claim_begin(h);
        }
    }
}

struct notifier *notifier_new(struct admin_env *env)
{
    struct notifier *n = mem_alloc(sizeof *n);
    char path[PATH_MAX];
    *n = (struct notifier){.env = env, .receipts = json_array(), .started_ms = mono_ms()};
    list_init(&n->hooks);
    json_t *stored = env->conf.data_dir ? json_load_file(receipts_path(n, path), 0, NULL) : NULL;
    receipts_merge(n->receipts, stored);
    json_decref(stored);
    return n;
}

void notifier_free(struct notifier *n)
{
    offload_free(n->sender);
    list_each_safe (l, &n->hooks)
        webhook_free(container_of(l, struct webhook, link));
    json_decref(n->receipts);
    json_decref(n->nodes);
    free(n);
}
