/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/table_list.h"

#include "node/admin/api_parts.h"
#include "node/admin/login/revoker.h"
#include "node/admin/module.h"
#include "node/tables/legacy.h"
#include "proto/base/check.h"

static_assert((int)ACCOUNT_DIGEST_N == TABLE_DIGEST_N, "the engine's digests are those of the accounts");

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
    return (uint32_t)n - (account_table_first(t) != NULL);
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

bool table_item_is(const json_t *item, const char *kind)
{
    return json_str(item, "name") && bytes_eq(json_bytes(item, "kind"), bytes_str(kind));
}

static void logins_take(void *api, const json_t *items)
{
    struct api *a = api;
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        const char *user = json_str(item, "user"); /* older nodes count by address alone, and name none */
        if (table_item_is(item, "token"))
            token_merge(a->tokens, item, mono_ms());
        else if (table_item_is(item, "failure"))
            guard_on_failure(&a->guard, json_str(item, "name"), user ? user : "", mono_ms());
        else if (table_item_is(item, "success"))
            guard_on_success(&a->guard, json_str(item, "name"), user ? user : "");
    }
    revoker_merge(a->revoker, items);
}

/* ---- the list ---- */

void table_list_fill(struct tables_conf *conf, struct api *api, struct replica *r)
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
    };
    static_assert(sizeof all <= sizeof conf->tables, "the engine has room for all tables");
    memcpy(conf->tables, all, sizeof all);
    conf->tables_n = array_len(all);
    modules_each (m) {
        if (!m->tables.table)
            continue;
        CHECK(conf->tables_n < TABLES_MAX);
        conf->tables[conf->tables_n++] = m->tables.table(api->env, r);
    }
}
