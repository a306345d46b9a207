/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/table_list.h"

#include "node/admin/api_parts.h"
#include "node/admin/login/revoker.h"
#include "node/admin/settings/setting_table.h"
#include "node/admin/switches/switch_table.h"
#include "node/tables/legacy.h"
#include "proto/base/check.h"

_Static_assert((int)ACCOUNT_DIGEST_N == TABLE_DIGEST_N && (int)REGISTRY_BUCKETS == TABLE_BUCKETS,
               "the engine's sizes are those of the tables");

/* ---- dashboard users, API keys, rules, connectors, actions and sources ---- */

static void accounts_items(void *accounts, const bool *buckets, json_t *out)
{
    (void)buckets;
    account_table_items(accounts_table(accounts), out);
}

static void accounts_take(void *accounts, const json_t *items)
{
    accounts_merge(accounts, items);
}

static void accounts_digest(void *accounts, char out[TABLE_DIGEST_N])
{
    account_table_digest(accounts_table(accounts), out);
}

static uint32_t accounts_count(void *accounts)
{
    const struct account_table *t = accounts_table(accounts);
    size_t n = 0;
    for (int k = 0; k < ACCOUNT_KINDS; k++)
        n += json_object_size(t->all[k]) + json_object_size(t->gone[k]);
    return (uint32_t)n - json_bool(json_object_get(t->all[ACCOUNT_USER], "admin"), "first", false);
}

static void accounts_give_up(void *accounts, const json_t *theirs)
{
    (void)theirs;
    accounts_forget(accounts);
}

static bool accounts_have(void *accounts, const json_t *item)
{
    const char *name = json_str(item, "name");
    enum account_kind kind;
    return name && account_kind_parse(&kind, json_str(item, "kind")) &&
           json_equal(account_table_get(accounts_table(accounts), kind, name),
                      json_object_get(item, "record"));
}

/* ---- logins, their revocations, and wrong passwords ---- */

static void logins_items(void *api, const bool *buckets, json_t *out)
{
    (void)buckets;
    revoker_items(((struct api *)api)->revoker, out);
    tokens_items(((struct api *)api)->tokens, mono_ms(), out);
}

static bool is_of_kind(const json_t *item, const char *kind)
{
    return json_str(item, "name") && bytes_eq(json_bytes(item, "kind"), bytes_str(kind));
}

static void logins_take(void *api, const json_t *items)
{
    struct api *a = api;
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        const char *user = json_str(item, "user"); /* older nodes count by address alone, and name none */
        if (is_of_kind(item, "token"))
            token_merge(a->tokens, item, mono_ms());
        else if (is_of_kind(item, "failure"))
            guard_on_failure(&a->guard, json_str(item, "name"), user ? user : "", mono_ms());
        else if (is_of_kind(item, "success"))
            guard_on_success(&a->guard, json_str(item, "name"), user ? user : "");
    }
    revoker_merge(a->revoker, items);
}

/* ---- the samples of the dashboard's charts ---- */

static void samples_items(void *history, const bool *buckets, json_t *out)
{
    (void)buckets;
    history_items(history, out);
}

static void samples_take(void *history, const json_t *items)
{
    for (size_t i = 0; i < json_array_size(items); i++)
        if (is_of_kind(json_array_get(items, i), "sample"))
            history_merge(history, json_array_get(items, i));
}

/* ---- users and ACL entries of devices ---- */

static void devices_items(void *devices, const bool *buckets, json_t *out)
{
    const struct registry *r = devices_registry(devices);
    for (int k = 0; k < REGISTRY_KINDS; k++)
        for (uint32_t at = 0; at < registry_places(r, (enum registry_kind)k); at++) {
            const struct registry_record *m = registry_at(r, (enum registry_kind)k, at);
            if (buckets[registry_bucket(m)])
                json_push(out, device_item(m));
        }
}

static void devices_take(void *devices, const json_t *items)
{
    devices_merge(devices, items);
}

static void devices_digest(void *devices, char out[TABLE_DIGEST_N])
{
    snprintf(out, TABLE_DIGEST_N, "%016llx", (unsigned long long)registry_digest(devices_registry(devices)));
}

static uint64_t devices_bucket_digest(void *devices, uint32_t bucket)
{
    return registry_bucket_digest(devices_registry(devices), bucket);
}

static uint32_t devices_count(void *devices)
{
    return registry_places_all(devices_registry(devices));
}

static void devices_give_up(void *devices, const json_t *theirs)
{
    (void)theirs;
    devices_forget(devices);
}

/* ---- the list ---- */

void table_list_fill(struct tables_conf *conf, struct api *api)
{
    const struct table all[] = {
        {.name = TABLE_ACCOUNTS,
         .sync = TABLE_SYNC_DIGEST,
         .crosses_clusters = true,
         .ctx = api->accounts,
         .items = accounts_items,
         .merge = accounts_take,
         .digest = accounts_digest,
         .count = accounts_count,
         .give_up = accounts_give_up,
         .has = accounts_have},
        {.name = TABLE_LOGINS,
         .sync = TABLE_SYNC_ON_LINK,
         .crosses_clusters = true,
         .is_resent = true,
         .ctx = api,
         .items = logins_items,
         .merge = logins_take},
        {.name = TABLE_SAMPLES,
         .sync = TABLE_SYNC_ON_LINK,
         .crosses_clusters = true,
         .ctx = api->history,
         .items = samples_items,
         .merge = samples_take},
        switch_table_shared(api->switches),
        setting_table_shared(api->settings),
        {.name = TABLE_DEVICES,
         .sync = TABLE_SYNC_BUCKETS,
         .ctx = api->devices,
         .items = devices_items,
         .merge = devices_take,
         .digest = devices_digest,
         .bucket_digest = devices_bucket_digest,
         .count = devices_count,
         .give_up = devices_give_up},
    };
    _Static_assert(sizeof all <= sizeof conf->tables, "the engine has room for all tables");
    memcpy(conf->tables, all, sizeof all);
    conf->tables_n = array_len(all);
}
