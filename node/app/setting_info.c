/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/setting_info.h"

#include "node/app/config/config_show.h"
#include "node/app/config/config_stored.h"

#include <stdlib.h>

/* A listener that is a cluster setting is one listener on all nodes, so they have to agree on its access. */
static bool is_compared(const struct config_item *item)
{
    if (item->listener != SIZE_MAX)
        return item->is_dynamic && item->key->flags & SETTING_ACCESS;
    return !(item->key->flags & SETTING_PER_NODE);
}

static bool has_default_value(const struct config_item *item, struct config_arena *arena)
{
    struct config_value def;
    return item->origin == CONFIG_FROM_DEFAULT ||
           (config_value_parse(&def, item->key, item->key->def, arena) &&
            strcmp(config_value_text(item->key, &def, arena), item->text) == 0);
}

/* The order of a map in the file makes no difference. */
static const char *compared_text(const struct config_item *item, struct config_arena *arena)
{
    json_t *tree = item->key->flags & CONFIG_F_TREE ? json_loads(item->text, 0, NULL) : NULL;
    const struct setting_section *section = item->key->section;
    const char *name;
    json_t *member;
    if (section && section->per_node_drop)
        json_object_foreach (tree, name, member)
            section->per_node_drop(member);
    char *sorted = tree ? json_dumps(tree, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
    const char *text = sorted ? config_arena_str(arena, sorted) : item->text;
    free(sorted);
    json_decref(tree);
    return text;
}

static struct admin_setting setting_info(const struct config *conf, const struct config_item *item,
                                         struct config_arena *arena)
{
    static const char *const booleans[] = {"true", "false", NULL};
    static const char *const booleans_or_auto[] = {"true", "false", "auto", NULL};
    const struct config_key *key = item->key;
    struct admin_setting m = {.key = item->path,
                              .value = config_item_shown(item),
                              .text = item->text,
                              .from = item->where,
                              .def = key->def,
                              .help = config_key_about(key, arena),
                              .allowed = config_value_allowed(key, arena),
                              .type = config_value_type(key),
                              .keyword = config_value_keyword(key),
                              .choices = key->type == CONFIG_ENUM ? key->choices : NULL,
                              .read_only = config_key_read_only(key),
                              .is_secret = (key->flags & CONFIG_F_SECRET) != 0,
                              .is_copied_at_join = (key->flags & SETTING_COPIED_AT_JOIN) != 0,
                              .names_files = config_key_names_files(key),
                              .takes_list = config_key_takes_list(key)};
    if (m.read_only && item->is_dynamic && key->type != CONFIG_PATH)
        m.read_only = "belongs to a listener of the cluster: change that listener";
    if (key->type == CONFIG_BOOL)
        m.choices = key->flags & CONFIG_F_AUTO ? booleans_or_auto : booleans;
    if (key->section)
        m.parsed = config_section_find(conf, key->path)->parsed;
    if (config_item_is_local(item) && item->origin != CONFIG_FROM_SWITCH)
        m.own = item->is_auto ? item->given : item->text;
    if (!is_compared(item))
        return m;
    m.is_compared_since_0_3 = !item->is_dynamic && !(key->flags & SETTING_UNCOMPARED_IN_0_3);
    m.decides_access = (key->flags & SETTING_ACCESS) != 0;
    if (has_default_value(item, arena) || (item->is_dynamic && item->is_auto))
        return m;
    m.compared = compared_text(item, arena);
    if (key->type == CONFIG_PATH) {
        m.files = &item->text;
        m.files_n = 1;
    } else if (key->flags & CONFIG_F_PATHS) {
        struct config_value paths;
        config_value_fetch(key, &paths, conf);
        m.files = paths.list.v;
        m.files_n = paths.list.n;
    }
    return m;
}

const struct admin_setting *settings_in_force(const struct config *boot, const struct config *now,
                                              struct config_arena *arena, size_t *n)
{
    struct admin_setting *all = config_arena_alloc(arena, (boot->items_n + now->items_n) * sizeof *all);
    *n = 0;
    for (const struct config_item *old = boot->items; old < boot->items + boot->items_n; old++) {
        const struct config_item *fresh = config_item_match(now, boot, old);
        /* Any key of a listener may have changed while the listener was a cluster setting. */
        const bool has_changed = old->listener != SIZE_MAX && (!fresh || strcmp(old->text, fresh->text) != 0);
        const struct config_item *item = has_changed || config_change_is_live(old, fresh) ? fresh : old;
        if (item && item->given)
            all[(*n)++] = setting_info(item == old ? boot : now, item, arena);
    }
    for (const struct config_item *added = now->items; added < now->items + now->items_n; added++)
        if (added->is_dynamic && added->given && !config_item_find(boot, added->path))
            all[(*n)++] = setting_info(now, added, arena);
    return all;
}

uint32_t login_methods_of(const struct config *conf)
{
    uint32_t methods = 0;
    for (const struct config_listener *l = conf->listeners; l < conf->listeners + conf->listeners_n; l++) {
        for (uint32_t i = 0; l->enable && i < l->vet.n; i++)
            methods |= 1u << l->vet.step[i];
        if (l->enable && l->allow_anonymous && !l->anonymous_is_near)
            methods |= LOGIN_ANONYMOUS;
    }
    return methods;
}
