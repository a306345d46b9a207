/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/items.h"

#include "proto/base/clock.h"

json_t *items_all(const struct items_places *a)
{
    json_t *all = json_array();
    account_table_items(accounts_table(a->accounts), all);
    tokens_items(a->tokens, mono_ms(), all);
    history_items(a->history, all);
    return all;
}

json_t *items_digest(const struct items_places *a)
{
    char text[ACCOUNT_DIGEST_N];
    account_table_digest(accounts_table(a->accounts), text);
    return json_of_str(text);
}

static void item_take(const struct items_places *a, const json_t *item)
{
    const char *kind = json_str(item, "kind"), *name = json_str(item, "name");
    const char *user = json_str(item, "user"); /* older nodes count by address alone, and name none */
    if (!kind || !name)
        return;
    if (strcmp(kind, "token") == 0)
        token_merge(a->tokens, item, mono_ms());
    else if (strcmp(kind, "sample") == 0)
        history_merge(a->history, item);
    else if (strcmp(kind, "failure") == 0)
        guard_on_failure(a->guard, name, user ? user : "", mono_ms());
    else if (strcmp(kind, "success") == 0)
        guard_on_success(a->guard, name, user ? user : "");
}

void items_take(const struct items_places *a, const json_t *items, bool is_of_home)
{
    size_t i;
    json_t *item;
    if (json_array_size(items) == 0)
        return;
    accounts_merge(a->accounts, items);
    if (is_of_home) {
        devices_merge(a->devices, items);
        switch_table_merge(a->switches, items);
    }
    json_array_foreach ((json_t *)(uintptr_t)items, i, item)
        item_take(a, item);
}
