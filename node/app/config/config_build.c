/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_build.h"

#include "node/admin/module.h"
#include "node/app/config/config_suggest.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/padding.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void *config_build_base(struct config_build *b, const struct config_item *item)
{
    if (item->listener == SIZE_MAX)
        return b->conf;
    return &b->conf->listeners[item->listener];
}

struct config_item *config_build_item(struct config_build *b, const char *path)
{
    for (size_t i = 0; i < b->conf->items_n; i++) {
        if (strcmp(b->conf->items[i].path, path) == 0)
            return &b->conf->items[i];
    }
    return NULL;
}

bool config_build_tries(const struct config_build *b, const char *path)
{
    return json_object_get(b->source->tried, path) != NULL;
}

struct config_item *config_build_listener_item(struct config_build *b, size_t listener, const char *suffix)
{
    for (size_t i = 0; i < b->conf->items_n; i++) {
        struct config_item *item = &b->conf->items[i];
        const char *of_listener = item->listener == listener ? strchr(item->key->path, '>') : NULL;
        if (of_listener && strcmp(of_listener + 2, suffix) == 0)
            return item;
    }
    check_failed(__FILE__, __LINE__, "a listener has all keys of its kind");
}

static void item_add(struct config_build *b, const struct config_key *key, const char *path, size_t listener,
                     const char *def)
{
    struct config *conf = b->conf;
    conf->items = mem_room(conf->items, (uint32_t)conf->items_n, &b->items_cap, sizeof *conf->items);
    struct config_item *item = &conf->items[conf->items_n++];
    *item = (struct config_item){
        .key = key, .path = path, .given = def, .text = "", .where = "default", .listener = listener};
    struct config_value v = {.s = ""};
    if (def)
        CHECK(config_value_parse(&v, key, def, conf->arena));
    item->is_auto = v.is_auto;
    config_value_store(key, &v, config_build_base(b, item));
}

static void listener_add(struct config_build *b, enum config_listener_kind kind, const char *name)
{
    struct config *conf = b->conf;
    const char *word = config_listener_kind_name(kind);
    size_t at = conf->listeners_n++;
    conf->listeners = mem_realloc(conf->listeners, conf->listeners_n * sizeof *conf->listeners);
    struct config_listener *l = &conf->listeners[at];
    *l = (struct config_listener){.kind = kind, .bind_text = ""};
    l->name = config_arena_str(conf->arena, name);
    l->id = config_arena_printf(conf->arena, "%s:%s", word, name);
    l->ssl.cert = l->ssl.key = l->ssl.cacert = l->ssl.crl = "";
    l->ssl.certfile = l->ssl.keyfile = l->ssl.cacertfile = l->ws.mqtt_path = "";
    for (size_t i = 0; i < config_keys_n(); i++) {
        const struct config_key *key = &config_keys()[i];
        if (!config_key_is_named(key) || config_key_kind(key) != kind)
            continue;
        const char *rest = strchr(key->path, '>') + 2;
        const char *path = config_arena_printf(conf->arena, "listeners.%s.%s.%s", word, name, rest);
        item_add(b, key, path, at, config_key_has_default(key, path) ? key->def : NULL);
    }
}

void config_build_init(struct config_build *b, const struct config_source *source,
                       struct config_report *report)
{
    *b = (struct config_build){.source = source, .report = report};
    b->conf = mem_zalloc(sizeof *b->conf);
    b->conf->arena = config_arena_new();
    for (size_t i = 0; sections_list()[i]; i++)
        b->conf->sections[i].of = sections_list()[i];
    for (size_t i = 0; i < config_keys_n(); i++) {
        if (!config_key_is_named(&config_keys()[i]))
            item_add(b, &config_keys()[i], config_keys()[i].path, SIZE_MAX, config_keys()[i].def);
    }
    for (int kind = LISTENER_TCP; kind <= LISTENER_UNIX; kind++)
        listener_add(b, (enum config_listener_kind)kind, "default");
}

bool config_build_listener(struct config_build *b, const char *where, const char *path)
{
    char name[CONFIG_NAME_MAX + 1] = "";
    char kind[5] = "";
    /* The widths are those of the arrays: CONFIG_NAME_MAX is 64. */
    if (sscanf(path, "listeners.%4[a-z].%64[^.]", kind, name) != 2)
        return true;
    for (int k = LISTENER_TCP; k <= LISTENER_UNIX; k++) {
        if (strcmp(config_listener_kind_name((enum config_listener_kind)k), kind) != 0)
            continue;
        for (size_t i = 0; i < b->conf->listeners_n; i++) {
            const struct config_listener *l = &b->conf->listeners[i];
            if ((int)l->kind == k && strcmp(l->name, name) == 0)
                return true;
        }
        if (b->conf->listeners_n == CONFIG_LISTENERS_MAX) {
            config_report_add(b->report, CONFIG_ERROR, where, path, "more than %d listeners",
                              CONFIG_LISTENERS_MAX);
            return false;
        }
        listener_add(b, (enum config_listener_kind)k, name);
    }
    return true;
}

/* Relative paths are made absolute, so that they mean the same after a daemon has changed its folder. */
static const char *path_absolute(struct config_build *b, enum config_origin origin, const char *path)
{
    const char *dir = origin == CONFIG_FROM_FILE ? b->file_dir : b->work_dir;
    if (*path == 0 || *path == '/')
        return path;
    while (strncmp(path, "./", 2) == 0)
        path += 2;
    return config_arena_printf(b->conf->arena, "%s%s%s", dir, strcmp(dir, "/") ? "/" : "", path);
}

static void paths_make_absolute(struct config_build *b, enum config_origin origin, struct config_list *list)
{
    const char **v = config_arena_alloc(b->conf->arena, (list->n + 1) * sizeof *v);
    for (size_t i = 0; i < list->n; i++)
        v[i] = path_absolute(b, origin, list->v[i]);
    list->v = v;
}

/* Few mean 30 ms with 30, and many 500. */
static void unit_judge(struct config_build *b, const char *where, const char *path,
                       const struct config_key *key, const char *text)
{
    enum { SURELY_MS = 100 };
    uint64_t n = config_value_bare(key, text);
    if (n && n < SURELY_MS)
        config_report_add(b->report, CONFIG_ERROR, where, path,
                          "%" PRIu64 " has no unit: write %" PRIu64 "s or %" PRIu64 "ms", n, n, n);
    else if (n)
        config_report_add(b->report, CONFIG_WARNING, where, path,
                          "%" PRIu64 " has no unit and counts as %" PRIu64 "ms: write that, or %" PRIu64 "s",
                          n, n, n);
}

/* URLs, hosts, zones and the names of claims never have padding. */
static bool is_trimmed_key(const struct config_key *key)
{
    static const char *const patterns[] = {"*url",    "*proxy",           "*.issuer",
                                           "*_claim", "cluster.dns.name", "cluster.zone"};
    for (size_t i = 0; key->type == CONFIG_STRING && i < array_len(patterns); i++)
        if (fnmatch(patterns[i], key->path, 0) == 0)
            return true;
    return false;
}

static bool is_being_set(const struct config_build *b, const char *path)
{
    const char *key;
    json_t *state;
    json_object_foreach (b->source->tried, key, state)
        if (json_object_get(b->stored, key) && bytes_starts(bytes_str(path), bytes_str(key)))
            return true;
    return false;
}

/* Returns the text without its padding. A new cluster setting is refused instead, because nodes of release
 * 0.3.0 would use it as it is. */
static const char *padding_judge(struct config_build *b, const struct config_item *item, const char *text)
{
    const struct bytes trimmed = padding_trim(bytes_str(text));
    /* An empty URL turns its check off, so a text that is all padding stays. */
    if (!trimmed.n || trimmed.n == strlen(text) || !is_trimmed_key(item->key))
        return text;
    if (item->origin == CONFIG_FROM_CLUSTER && is_being_set(b, item->path))
        config_report_add(b->report, CONFIG_ERROR, item->where, item->path, PADDING_FAULT);
    else
        config_report_add(b->report, CONFIG_WARNING, item->where, item->path,
                          PADDING_FAULT ", which is ignored");
    return config_arena_dup(b->conf->arena, (const char *)trimmed.p, trimmed.n);
}

void config_build_set(struct config_build *b, enum config_origin origin, const char *where, const char *path,
                      const char *text)
{
    char escaped[LOG_ESCAPED_MAX];
    struct config_value v;
    if (!config_build_listener(b, where, path))
        return;
    struct config_item *item = config_build_item(b, path);
    CHECK(item != NULL);
    if (origin == CONFIG_FROM_FILE && item->origin == CONFIG_FROM_FILE) {
        const char *first = strrchr(item->where, ':');
        config_report_add(b->report, CONFIG_ERROR, where, path, "given twice, first in line %s",
                          first ? first + 1 : "?");
        return;
    }
    item->origin = origin;
    item->where = config_arena_str(b->conf->arena, where);
    text = padding_judge(b, item, text);
    item->given = config_arena_str(b->conf->arena, text);
    if (!config_value_parse(&v, item->key, text, b->conf->arena)) {
        bool is_secret = item->key->flags & (CONFIG_F_SECRET | CONFIG_F_PEM);
        config_report_add(b->report, CONFIG_ERROR, where, path,
                          is_secret ? "%sis not %s" : "\"%s\" is not %s",
                          is_secret ? "" : log_escape(escaped, bytes_str(text)),
                          config_value_allowed(item->key, b->report->arena));
        return;
    }
    unit_judge(b, where, path, item->key, text);
    item->is_auto = v.is_auto;
    if (item->key->type == CONFIG_PATH)
        v.s = path_absolute(b, origin, v.s);
    else if (item->key->flags & CONFIG_F_PATHS)
        paths_make_absolute(b, origin, &v.list);
    config_value_store(item->key, &v, config_build_base(b, item));
}

void config_build_unknown(struct config_build *b, enum config_origin origin, const char *where,
                          const char *path)
{
    char env[CONFIG_ENV_MAX];
    const char *instead = config_suggest_instead(path);
    const char *near =
        instead || config_report_is_full(b->report) ? NULL : config_suggest(path, b->report->arena);
    if (near && origin == CONFIG_FROM_ENV && !strchr(near, '<'))
        near = config_env_name(env, near);
    if (instead)
        config_report_add(b->report, CONFIG_ERROR, where, path, "unknown key; %s", instead);
    else if (near)
        config_report_add(b->report, CONFIG_ERROR, where, path, "unknown key; did you mean %s?", near);
    else
        config_report_add(b->report, CONFIG_ERROR, where, path,
                          "unknown key; \"covey config keys\" lists those there are");
}
