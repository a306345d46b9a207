/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_section.h"

#include "node/admin/settings/list_text.h"
#include "node/admin/secrets/secret_binding.h"
#include "node/admin/settings/setting_file.h"
#include "node/admin/secrets/setting_section.h"
#include "node/outbound/outbound.h"
#include "proto/base/check.h"

#include <fnmatch.h>
#include <stdlib.h>

bool config_section_key_is_secret(const char *path)
{
    static const char *const patterns[] = {"*.password",
                                           "*.ssl.psk",
                                           "*.ssl.key",
                                           "notifications.*.url",
                                           "notifications.*.secret",
                                           "notifications.*.headers*",
                                           "notifications.*.proxy_password"};
    const struct config_key *key = config_key_find(path);
    for (size_t i = 0; !key && i < array_len(patterns); i++)
        if (fnmatch(patterns[i], path, 0) == 0)
            return true;
    return key && key->flags & CONFIG_F_SECRET;
}

static void section_fail(struct config_build *b, const char *path, const char *why)
{
    config_report_add(b->report, CONFIG_ERROR, SETTING_ORIGIN, path, "%s", why);
}

static void override_note(struct config_build *b, const char *section, const char *where, const char *key)
{
    struct config *conf = b->conf;
    if (!conf->setting_overrides)
        conf->setting_overrides = json_object();
    if (!json_object_get(conf->setting_overrides, section))
        json_put(conf->setting_overrides, section, json_object());
    json_t *parts = json_object_get(conf->setting_overrides, section);
    if (!json_object_get(parts, key ? key : section))
        json_put(parts, key ? key : section,
                 json_of_str(key ? config_arena_printf(conf->arena, "%s (%s)", where, key) : where));
}

void config_section_override(struct config_build *b, const char *path, const char *where)
{
    const char *section;
    json_t *value;
    json_object_foreach (b->stored, section, value)
        if (json_is_object(value) && strncmp(path, section, strlen(section)) == 0 &&
            path[strlen(section)] == '.')
            override_note(b, section, where, path + strlen(section) + 1);
}

/* ---- listeners and login methods: rows of the table of keys ---- */

/* Returns a value as it would be written in the environment, or NULL if it cannot be. */
static const char *field_text(const json_t *value, struct config_arena *arena)
{
    if (json_is_string(value))
        return json_string_value(value);
    if (json_is_boolean(value))
        return json_is_true(value) ? "true" : "false";
    if (json_is_integer(value))
        return config_arena_printf(arena, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    return json_is_array(value) ? config_arena_take(arena, list_text_of_array(value)) : NULL;
}

/* A node has one source of keys for tokens. Returns the item of its own one, if `path` is such a source. */
static struct config_item *own_jwt_source(struct config_build *b, const char *path)
{
    static const char *const sources[] = {"secret",          "secret_file", "public_key",
                                          "public_key_file", "jwks_file",   "jwks_url"};
    struct config_item *own = NULL;
    bool is_source = false;
    for (size_t i = 0; i < array_len(sources); i++) {
        struct config_item *item =
            config_build_item(b, config_arena_printf(b->report->arena, "authentication.jwt.%s", sources[i]));
        is_source |= strcmp(item->path, path) == 0;
        own = config_item_is_local(item) && *item->given ? item : own;
    }
    return is_source ? own : NULL;
}

/* Returns the item by which the node overrides the key, or NULL. A certificate's file overrides its text. */
static struct config_item *overriding_item(struct config_build *b, const char *path)
{
    struct config_item *item = config_build_item(b, path);
    if (!config_item_is_local(item) && item->key->flags & CONFIG_F_PEM)
        item = config_build_item(b, config_arena_printf(b->report->arena, "%sfile", path));
    return config_item_is_local(item) ? item : own_jwt_source(b, path);
}

static bool holds_secret(const struct config_item *item)
{
    const bool is_secret = item->key->flags & CONFIG_F_SECRET ||
                           (item->key->type == CONFIG_PATH && option_is_secret(item->key->path));
    return is_secret && *item->given && strcmp(item->given, "[]") != 0;
}

/* A secret of the node's file or environment goes to no address from a cluster setting. */
static void own_secrets_guard(struct config_build *b, const char *path)
{
    const size_t n = setting_section_length(path);
    const char *section = config_arena_dup(b->report->arena, path, n);
    for (size_t i = 0; path[n] && i < b->conf->items_n; i++) {
        const struct config_item *item = &b->conf->items[i];
        if (config_item_is_local(item) && strncmp(item->path, path, n + 1) == 0 && holds_secret(item) &&
            binding_binds(section, item->path + n + 1, path + n + 1))
            config_report_add(b->report, CONFIG_ERROR, SETTING_ORIGIN, path,
                              "would get the secret %s of this node's configuration: set both there",
                              item->path);
    }
}

void config_section_key_set(struct config_build *b, const char *setting, const char *path, const char *text)
{
    const struct config_item *winner = overriding_item(b, path);
    const bool is_rival = winner && strcmp(winner->path, path) != 0;
    if (!winner && *text && json_object_get(json_object_get(b->stored, SETTING_BOUND), setting))
        own_secrets_guard(b, path);
    if (!winner || config_build_tries(b, setting)) {
        if (is_rival)
            config_build_set(b, CONFIG_FROM_CLUSTER, SETTING_ORIGIN, winner->path, "");
        config_build_set(b, CONFIG_FROM_CLUSTER, SETTING_ORIGIN, path, text);
    } else if (strcmp(setting, path) != 0) {
        config_section_override(b, winner->path, winner->where);
    } else if (is_rival) {
        override_note(b, setting, winner->where, winner->path);
    }
}

static void field_apply(struct config_build *b, const char *section, const char *path, const json_t *value)
{
    const struct config_key *key = config_key_find(path);
    if (!key) {
        config_build_unknown(b, CONFIG_FROM_CLUSTER, SETTING_ORIGIN, path);
        return;
    }
    const char *text = key->flags & CONFIG_F_TEMPLATES && json_is_object(value)
                           ? config_arena_take(b->report->arena, json_dumps(value, JSON_COMPACT))
                           : field_text(value, b->report->arena);
    if (key->type == CONFIG_PATH)
        section_fail(b, path, NAMES_FILES);
    else if (!text)
        config_report_add(b->report, CONFIG_ERROR, SETTING_ORIGIN, path, "is not %s",
                          config_value_allowed(key, b->report->arena));
    else
        config_section_key_set(b, section, path, text);
}

static void fields_apply(struct config_build *b, const char *section, const char *parent, const json_t *map)
{
    const char *name;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)map, name, value) {
        if (b->report->errors) /* only the first is shown, and a suggestion for each unknown key is slow */
            return;
        const char *path = config_arena_printf(b->report->arena, "%s.%s", parent, name);
        if (json_is_object(value) && config_key_is_section(path))
            fields_apply(b, section, path, value);
        else
            field_apply(b, section, path, value);
    }
}

static void listener_apply(struct config_build *b, const char *section, const json_t *value)
{
    if (!config_build_listener(b, SETTING_ORIGIN, section))
        return;
    const size_t at =
        config_build_item(b, config_arena_printf(b->report->arena, "%s.bind", section))->listener;
    b->conf->listeners[at].is_stored = true;
    fields_apply(b, section, section, value);
}

/* ---- members of the modules' sections ---- */

static void member_paths_refuse(struct config_build *b, const char *section, const json_t *value)
{
    const struct schema schema = setting_member_section(section)->schema();
    const char *path = binding_file_find(&schema, value);
    if (path)
        section_fail(b, config_arena_printf(b->report->arena, "%s.%s", section, path), NAMES_FILES);
}

static void member_apply(struct config_build *b, struct config_item *item, json_t *all, const char *section,
                         json_t *value)
{
    const char *name = strchr(section, '.') + 1;
    if (item->key->flags & SETTING_SECRETS)
        member_paths_refuse(b, section, value);
    if (json_object_get(all, name) && config_item_is_local(item) && !config_build_tries(b, section)) {
        override_note(b, section, item->where, NULL);
        return;
    }
    json_put(all, name, json_incref(value));
    if (item->origin == CONFIG_FROM_DEFAULT) {
        item->origin = CONFIG_FROM_CLUSTER;
        item->where = SETTING_ORIGIN;
    }
}

/* `text` is the value of the key, which is parsed and written once for all members. */
static void members_apply(struct config_build *b, const char *key, const char **text)
{
    struct config_item *item = config_build_item(b, key);
    json_t *all = **text ? json_loads(*text, JSON_REJECT_DUPLICATES, NULL) : json_object(), *value;
    const char *section;
    size_t n = 0;
    json_object_foreach (b->stored, section, value) {
        /* The check of the records reports a text of the node that is no map. */
        if (setting_is_member_of(section, key) && json_is_object(value) && json_is_object(all)) {
            member_apply(b, item, all, section, value);
            n++;
        }
    }
    if (n) {
        char *merged = json_text(all, &n);
        *text = config_arena_dup(b->conf->arena, merged, n);
        free(merged);
    }
    json_decref(all);
}

void config_sections_apply(struct config_build *b)
{
    const char *section;
    json_t *value;
    json_object_foreach (b->stored, section, value) {
        const enum section_kind kind = setting_section_kind(section);
        if (kind != SECTION_NONE && !json_is_object(value))
            section_fail(b, section, "a secret of it is lost: set it again");
        else if (kind == SECTION_LISTENER)
            listener_apply(b, section, value);
        else if (kind == SECTION_LOGIN)
            fields_apply(b, section, section, value);
    }
}

void config_members_apply(struct config_build *b)
{
    for (struct config_section *s = b->conf->sections; s->of; s++)
        members_apply(b, s->of->key, &s->text);
}

const struct config_section *config_section_find(const struct config *conf, const char *key)
{
    const struct config_section *s = conf->sections;
    while (s->of && strcmp(s->of->key, key) != 0)
        s++;
    CHECK(s->of);
    return s;
}
