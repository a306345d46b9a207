/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/setting_info.h"

#include "node/app/config/config_show.h"
#include "node/app/config/config_stored.h"
#include "node/users/switch_file.h"
#include "proto/base/check.h"

#include <fnmatch.h>
#include <stdlib.h>

/* All nodes have to agree on every key, except for these. */
static const char *const may_differ[] = {
    /* the machine, its addresses and its tuning */
    "node.*", "storage.*", "cluster.*", "overload_protection.*", "plugins.dir", "backup.dir",
    "backup.min_free_space", "*.argon2.*", "*.cache*", "*cacertfile", "*.pool_size", "*.threads",
    "*.remembered_passwords",
    /* where it listens, and what it connects to */
    "listeners.*", "dashboard.listeners.*", "dashboard.oidc.dashboard_url", "dashboard.oidc.proxy",
    "dashboard.proxy_login.from", "bridges", "rule_engine.connectors", "rule_engine.sources",
    "rule_engine.allow_link_local", "api_v4.bind",
    /* what it records about itself, and for how long */
    "log.*", "trace.*", "journal.*", "slow_subs.*", "topic_metrics.*", "sys_topics.*_interval",
    "backup.max_age", "backup.passphrase_file", "dashboard.token_expired_time",
    /* what only its first start reads */
    "dashboard.default_*"};
static const char *const access_keys[] = {
    "authentication.*",  "authorization.*",           "user_sources",
    "plugins.*",         "mqtt.allow_anonymous",      "mqtt.use_username_as_clientid",
    "mqtt.client_attrs", "mqtt.publisher_properties", "histories"};
/* A listener that is a cluster setting is one listener on all nodes, so they have to agree on these keys of
 * it. */
static const char *const listener_access_keys[] = {
    "*.access_rules", "*.allow_anonymous",      "*.authentication",
    "*.mountpoint",   "*.password_file",        "*.use_username_as_clientid",
    "*.verify",       "*.fail_if_no_peer_cert", "*.peer_cert_as_*",
    "*.client_attrs", "*.publisher_properties"};
/* Release 0.3.0 compares only these. */
static const char *const compared_since_0_3[] = {
    "authentication.*",    "authorization.*",   "auto_subscribe.*", "cluster.without_majority",
    "delayed.*",           "flapping_detect.*", "limits.*",         "mqtt.*",
    "plugins.exhook",      "plugins.mosquitto", "retainer.*",       "rewrite.*",
    "rule_engine.actions", "rule_engine.rules", "shared_groups",    "backup.interval",
    "backup.offset",       "backup.keep"};

static bool matches_any(const char *path, const char *const *patterns, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (fnmatch(patterns[i], path, 0) == 0)
            return true;
    return false;
}

static bool is_compared(const struct config_item *item)
{
    if (item->is_dynamic)
        return matches_any(item->path, listener_access_keys, array_len(listener_access_keys));
    return !matches_any(item->path, may_differ, array_len(may_differ)) ||
           strcmp(item->path, "cluster.without_majority") == 0;
}

static bool is_own(const struct config_item *item)
{
    return item->origin == CONFIG_FROM_FILE ||
           (item->origin == CONFIG_FROM_ENV && strcmp(item->where, SWITCH_ORIGIN) != 0);
}

static bool has_default_value(const struct config_item *item, struct config_arena *arena)
{
    struct config_value def;
    return item->origin == CONFIG_FROM_DEFAULT ||
           (config_value_parse(&def, item->key, item->key->def, arena) &&
            strcmp(config_value_text(item->key, &def, arena), item->text) == 0);
}

/* Each node may have its own way to the database of a user source, as to the server of a connector. */
static void source_connections_drop(json_t *sources)
{
    static const char *const keys[] = {"server",
                                       "target_session_attrs",
                                       "username",
                                       "password",
                                       "ssl",
                                       "pool_size",
                                       "request_timeout",
                                       "connection_max_age",
                                       "connection_max_overdue",
                                       "connection_max_idle",
                                       "cache_ttl"};
    const char *name;
    json_t *source;
    json_object_foreach (sources, name, source)
        for (size_t i = 0; i < array_len(keys); i++)
            json_object_del(source, keys[i]);
}

/* The order of a map in the file makes no difference. */
static const char *compared_text(const struct config_item *item, struct config_arena *arena)
{
    json_t *tree = item->key->flags & CONFIG_F_TREE ? json_loads(item->text, 0, NULL) : NULL;
    if (strcmp(item->path, "user_sources") == 0)
        source_connections_drop(tree);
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
                              .takes_list = config_key_takes_list(key)};
    if (m.read_only && item->is_dynamic && key->type != CONFIG_PATH)
        m.read_only = "belongs to a listener of the cluster: change that listener";
    if (key->type == CONFIG_BOOL)
        m.choices = key->flags & CONFIG_F_AUTO ? booleans_or_auto : booleans;
    if (is_own(item))
        m.own = item->is_auto ? item->given : item->text;
    if (!is_compared(item))
        return m;
    m.is_compared_since_0_3 = matches_any(item->path, compared_since_0_3, array_len(compared_since_0_3));
    m.decides_access = item->is_dynamic || matches_any(item->path, access_keys, array_len(access_keys));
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
