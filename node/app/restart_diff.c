/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/restart_diff.h"

#include <string.h>

static bool is_listener_key(const struct config_item *item, const char *suffix)
{
    return item->listener != SIZE_MAX && strcmp(strrchr(item->path, '.'), suffix) == 0;
}

/* Returns the value that keeps an item as it is, or NULL if it stays so by itself. */
static const char *value_kept(const struct config_item *before, const struct config_item *after)
{
    if (after ? before->is_auto && after->is_auto : before->origin == CONFIG_FROM_DEFAULT)
        return NULL;
    if (after && before->is_auto == after->is_auto && strcmp(before->text, after->text) == 0)
        return NULL;
    return before->key->type == CONFIG_PATH && !before->is_auto ? before->text : before->given;
}

/* A stop and a new limit cannot give a client other rights. */
static bool is_stop_or_limit(const struct config_item *item)
{
    const enum config_type type = item->key->type;
    return is_listener_key(item, ".stopped") ||
           (item->origin != CONFIG_FROM_DEFAULT &&
            (type == CONFIG_INT || type == CONFIG_RATE || type == CONFIG_SIZE || type == CONFIG_DURATION));
}

static const char *listener_value_kept(const struct config_listener *l, const struct config *next,
                                       const struct config_item *before, const struct config_item *after)
{
    const struct config_listener *to = after ? &next->listeners[after->listener] : NULL;
    if (l->is_stored || l->is_incomplete || (to && to->is_stored))
        return NULL;
    if (to && l->enable != to->enable && is_listener_key(before, ".enable"))
        return before->text;
    const bool leaves = !to || (l->enable && (!to->enable || strcmp(l->bind_text, to->bind_text) != 0));
    if (config_change_is_live(before, after) && (!leaves || !after || is_stop_or_limit(after)))
        return NULL;
    if (is_listener_key(before, ".allow_anonymous") && !l->allow_anonymous &&
        (to ? to->allow_anonymous : next->mqtt.allow_anonymous == CONFIG_YES))
        return "false";
    return value_kept(before, after);
}

void restart_diff(const struct config *boot, const struct config *now, const struct config *next,
                  restart_diff_fn *fn, void *ctx)
{
    for (const struct config_item *before = now->items; before < now->items + now->items_n; before++) {
        const struct config_item *after = config_item_match(next, now, before);
        const char *kept = NULL;
        if (before->listener == SIZE_MAX)
            kept = config_change_is_live(before, after) ? NULL : value_kept(before, after);
        else if (config_listener_find(boot, now->listeners[before->listener].id))
            kept = listener_value_kept(&now->listeners[before->listener], next, before, after);
        if (kept)
            fn(ctx, before, after, kept);
    }
    for (const struct config_item *after = next->items; after < next->items + next->items_n; after++) {
        if (after->listener == SIZE_MAX || after->is_dynamic)
            continue;
        const char *id = next->listeners[after->listener].id;
        if (!config_listener_find(boot, id) || !config_listener_find(now, id))
            fn(ctx, NULL, after, is_listener_key(after, ".enable") ? "false" : NULL);
    }
}
