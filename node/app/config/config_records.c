/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_records.h"

#include "node/admin/module.h"
#include "node/plugins/supervisor/conf.h"
#include "node/rules/connectors/keys.h"
#include "proto/base/check.h"

#include <ctype.h>
#include <string.h>

/* A key of the configuration that holds records. */
static const struct family {
    const char *path;
    struct schema (*schema)(void); /* NULL: `record` or `plugin` names it */
    bool is_plugin;
    enum record_kind record;
    enum plugin_kind plugin;
} families[] = {
    {"rule_engine.rules", .record = RECORD_RULE},
    {"rule_engine.connectors", .record = RECORD_CONNECTOR},
    {"rule_engine.actions", .record = RECORD_ACTION},
    {"rule_engine.sources", .record = RECORD_SOURCE},
    {"plugins.exhook", .is_plugin = true, .plugin = PLUGIN_EXHOOK},
    {"plugins.mosquitto", .is_plugin = true, .plugin = PLUGIN_MOSQUITTO},
};

static bool has_types(const struct family *f)
{
    return !f->is_plugin && f->record != RECORD_RULE;
}

static struct schema schema_of(const struct family *f, const char *type)
{
    if (f->schema)
        return f->schema();
    return f->is_plugin ? plugin_schema(f->plugin) : record_schema(f->record, type);
}

/* Returns true if `path` is `prefix` or lies below it. */
static bool is_within(const char *path, const char *prefix)
{
    size_t n = strlen(prefix);
    return strncmp(path, prefix, n) == 0 && (!path[n] || path[n] == '.' || path[n] == '[');
}

/* The result has no path if `path` is in no family. */
static struct family family_of(const char *path)
{
    for (size_t i = 0; i < array_len(families); i++)
        if (is_within(path, families[i].path))
            return families[i];
    sections_each (s)
        if (is_within(path, s->key))
            return (struct family){s->key, .schema = s->schema};
    return (struct family){0};
}

const char *config_record_where(const struct config *conf, const struct config_item *item, const char *path,
                                struct config_arena *arena)
{
    const struct config_line *best = NULL;
    for (const struct config_line *l = item->origin == CONFIG_FROM_FILE ? item->lines : NULL; l; l = l->next)
        if (is_within(path, l->path) && (!best || strlen(l->path) > strlen(best->path)))
            best = l;
    return best ? config_arena_printf(arena, "%s:%zu", conf->file, best->line) : item->where;
}

/* ---- listing -------------------------------------------------------------------------------------- */

struct visitor {
    void (*fn)(void *ctx, const char *pattern, const struct schema_key *key);
    void *ctx;
};

static void rows_visit(const struct visitor *v, const char *record, const struct schema *s,
                       const char *section)
{
    char pattern[2 * SCHEMA_PATH_MAX];
    const struct schema_key *key;
    for (size_t i = 0; (key = schema_key_at(s, i)); i++) {
        snprintf(pattern, sizeof pattern, "%s.%s", record, key->path);
        if (!(key->flags & SCHEMA_HIDDEN) && (!*section || is_within(key->path, section)))
            v->fn(v->ctx, pattern, key);
    }
}

void config_record_keys_each(const char *item_path,
                             void (*fn)(void *ctx, const char *pattern, const struct schema_key *key),
                             void *ctx)
{
    const struct visitor v = {fn, ctx};
    const struct family family = family_of(item_path), *f = &family;
    char record[SCHEMA_PATH_MAX];
    const char *type;
    if (!f->path)
        return;
    const struct schema shared = schema_of(f, NULL);
    snprintf(record, sizeof record, "%s%s.<name>", f->path, has_types(f) ? ".<type>" : "");
    rows_visit(&v, record, &shared, "");
    for (size_t i = 0; has_types(f) && (type = record_type_at(f->record, i)); i++) {
        snprintf(record, sizeof record, "%s.%s.<name>", f->path, type);
        rows_visit(&v, record, &(struct schema){.own = schema_of(f, type).own}, "");
    }
}

static void line_put(void *out, const char *pattern, const struct schema_key *key)
{
    fprintf(out, "%s:%s%s  # %s\n", pattern, key->def ? " " : "", key->def ? key->def : "", key->help);
}

void config_record_keys_show(const char *item_path, FILE *out)
{
    if (family_of(item_path).path)
        fputc('\n', out);
    config_record_keys_each(item_path, line_put, out);
}

/* ---- explaining ----------------------------------------------------------------------------------- */

/* A path below a family, taken apart. */
struct place {
    struct family family;
    struct schema schema;
    char type[CONFIG_NAME_MAX + 1]; /* "" if the records have no types */
    char name[CONFIG_NAME_MAX + 1];
    char record[SCHEMA_PATH_MAX]; /* the path up to the record's name */
    const char *key;              /* the rest, or "" */
};

static bool part_take(const char **path, char out[CONFIG_NAME_MAX + 1])
{
    size_t n = strcspn(*path, ".");
    if (n > CONFIG_NAME_MAX)
        return false;
    snprintf(out, CONFIG_NAME_MAX + 1, "%.*s", (int)n, *path);
    *path += n + ((*path)[n] == '.');
    return true;
}

static bool place_parse(struct place *p, const char *path)
{
    *p = (struct place){.family = family_of(path)};
    if (!p->family.path || path[strlen(p->family.path)] != '.')
        return false;
    p->key = path + strlen(p->family.path) + 1;
    if ((has_types(&p->family) && !part_take(&p->key, p->type)) || !part_take(&p->key, p->name))
        return false;
    p->schema = schema_of(&p->family, p->type);
    snprintf(p->record, sizeof p->record, "%s.%s%s%s", p->family.path, p->type, *p->type ? "." : "",
             *p->name ? p->name : "<name>");
    return !has_types(&p->family) || p->schema.own || strcmp(p->type, "<type>") == 0;
}

static const json_t *member_at(const json_t *v, const char *path)
{
    char name[CONFIG_NAME_MAX + 1];
    while (v && *path)
        v = part_take(&path, name) ? json_object_get(v, name) : NULL;
    return v;
}

/* Prints the value in force. Texts stay hidden, as they do in `covey config show`: they may be secrets. */
static void value_put(const struct config *conf, const struct place *p, const struct schema_key *key,
                      const char *path, FILE *out)
{
    const struct config_item *item = config_item_find(conf, p->family.path);
    struct config_arena *arena = config_arena_new();
    json_t *all = json_loads(item->text, 0, NULL), *parsed;
    const json_t *record = json_object_get(*p->type ? json_object_get(all, p->type) : all, p->name);
    const json_t *given = member_at(record, key->path);
    json_t *text = schema_value_as_text(given);
    if (schema_value_parse(key, given, &parsed) == SCHEMA_VALID)
        fprintf(out, "  value:        %s\n  comes from:   %s\n",
                schema_may_be_secret(key) ? "(hidden)" : json_string_value(text),
                config_record_where(conf, item, path, arena));
    else if (given && !json_is_null(given))
        fprintf(out, "  value:        not valid\n  comes from:   %s\n",
                config_record_where(conf, item, path, arena));
    else if (record && key->def)
        fprintf(out, "  value:        %s\n  comes from:   default\n", key->def);
    json_decref(parsed);
    json_decref(text);
    json_decref(all);
    config_arena_free(arena);
}

bool config_record_explain(const struct config *conf, const char *path, FILE *out)
{
    char allowed[SCHEMA_TEXT_MAX];
    struct place p;
    if (!place_parse(&p, path))
        return false;
    const struct schema_key *key = schema_find(&p.schema, p.key);
    if (*p.key && (!key || key->flags & SCHEMA_HIDDEN))
        return false;
    if (!key || key->type == SCHEMA_SECTION) {
        rows_visit(&(struct visitor){line_put, out}, p.record, &p.schema, p.key);
        return true;
    }
    fprintf(out, "%s\n    %c%s.\n\n", path, toupper((unsigned char)key->help[0]), key->help + 1);
    value_put(conf, &p, key, path, out);
    const char *without = key->flags & SCHEMA_REQUIRED ? "none, it must be given" : "none";
    fprintf(out, "  default:      %s\n", key->def ? key->def : without);
    fprintf(out, "  allowed:      %s\n", schema_allowed(key, allowed));
    fprintf(out, "  a change:     takes effect with covey ctl reload\n");
    return true;
}

const char *config_record_suggest(const char *path, struct config_arena *arena)
{
    struct place p;
    if (!place_parse(&p, path))
        return NULL;
    const char *dot = strrchr(p.key, '.');
    const struct schema_key *section =
        dot ? schema_find(&p.schema, config_arena_dup(arena, p.key, (size_t)(dot - p.key))) : NULL;
    const struct schema_key *meant = schema_suggest(&p.schema, section, dot ? dot + 1 : p.key);
    return meant ? config_arena_printf(arena, "%s.%s", p.record, meant->path) : NULL;
}
