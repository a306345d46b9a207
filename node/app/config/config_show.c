/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_show.h"

#include "node/admin/timeline/change_list.h"
#include "node/app/config/config_records.h"
#include "node/app/config/config_section.h"
#include "node/app/config/config_value.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

/* Whether YAML reads the text as itself without quotes. */
static bool is_plain(const char *text)
{
    size_t n = strlen(text);
    if (n == 0 || strcasecmp(text, "null") == 0 || text[n - 1] == ':')
        return false;
    if (!isalnum((unsigned char)text[0]) && text[0] != '/')
        return false;
    for (; *text; text++) {
        if (!isalnum((unsigned char)*text) && !strchr("_./@:+-", *text))
            return false;
    }
    return true;
}

/* Values hold no control characters, so quotes and backslashes are all there is to escape. */
static void yaml_put(const struct config_key *key, const char *text, FILE *out)
{
    bool is_list = (key->type == CONFIG_LIST || key->type == CONFIG_SET) && *text == '[';
    /* With an address in brackets a list is a list to us, but something else to YAML. */
    if (is_list ? !strchr(text + 1, '[') : is_plain(text)) {
        fputs(text, out);
        return;
    }
    fputc('"', out);
    for (; *text; text++) {
        if (*text == '"' || *text == '\\')
            fputc('\\', out);
        fputc(*text, out);
    }
    fputc('"', out);
}

/* Items that are not set and have no default have nothing to show. */
static bool item_has_value(const struct config_item *item)
{
    return item->given != NULL;
}

const char *config_item_shown(const struct config_item *item)
{
    bool is_set = item->origin != CONFIG_FROM_DEFAULT;
    if (item->key->flags & CONFIG_F_SECRET && is_set)
        return "(hidden)";
    return item->key->flags & CONFIG_F_PEM && *item->text ? "(PEM text)" : item->text;
}

static json_t *item_json(const struct config_item *item)
{
    if (!item)
        return NULL;
    return item->key->flags & CONFIG_F_TREE ? json_loads(item->text, 0, NULL) : json_of_str(item->text);
}

/* The secrets of bridges and user sources are known by their keys. Connectors and plugins may have one
 * anywhere. */
void config_item_changes_add(json_t *list, const struct config_item *before, const struct config_item *after)
{
    const struct config_item *item = before ? before : after;
    const bool has_free_form = item->key->flags & CONFIG_F_TREE && item->key->flags & CONFIG_F_SECRET &&
                               strcmp(item->path, "bridges") != 0 && strcmp(item->path, "user_sources") != 0;
    json_t *old = item_json(before), *now = item_json(after);
    change_list_add(list, item->path, old, now, has_free_form ? NULL : config_section_key_is_secret);
    json_decref(old);
    json_decref(now);
}

void config_show(const struct config *conf, FILE *out)
{
    for (size_t i = 0; i < conf->items_n; i++) {
        const struct config_item *item = &conf->items[i];
        if (!item_has_value(item))
            continue;
        fprintf(out, "%s: ", item->path);
        yaml_put(item->key, config_item_shown(item), out);
        fprintf(out, "  # %s%s\n", item->where, item->is_auto ? ", auto" : "");
    }
}

const char *config_key_about(const struct config_key *key, struct config_arena *arena)
{
    return config_arena_printf(arena, "%c%s. %s", toupper((unsigned char)key->meaning[0]), key->meaning + 1,
                               key->when);
}

/* That a switch may be on or off needs no example. */
static bool example_is_told(const struct config_key *key)
{
    return key->type != CONFIG_BOOL;
}

static void example_put(const struct config_key *key, FILE *out)
{
    if (key->flags & CONFIG_F_TREE)
        fputs(key->example, out);
    else
        yaml_put(key, key->example, out);
}

enum { COLUMNS = 100 };

/* Words in lines that begin with `before`, indented. */
static void paragraph_put(size_t depth, const char *before, const char *text, FILE *out)
{
    size_t start = 2 * depth + strlen(before), at = 0;
    while (*text) {
        size_t n = strcspn(text, " ");
        if (at == 0 || at + 1 + n > COLUMNS) {
            fprintf(out, "%s%*s%s", at ? "\n" : "", (int)(2 * depth), "", before);
            at = start;
        } else {
            fputc(' ', out);
            at++;
        }
        fprintf(out, "%.*s", (int)n, text);
        at += n;
        text += n + (text[n] == ' ');
    }
    fputc('\n', out);
}

static void key_explain(const struct config *conf, const struct config_key *key, const char *path, FILE *out)
{
    struct config_arena *arena = config_arena_new();
    const struct config_item *item = config_item_find(conf, path);
    char env[CONFIG_ENV_MAX];
    fprintf(out, "%s\n", path);
    paragraph_put(2, "", config_key_about(key, arena), out);
    fputc('\n', out);
    if (item && item_has_value(item)) {
        fprintf(out, "  value:        ");
        yaml_put(key, config_item_shown(item), out);
        fprintf(out, "%s\n  comes from:   %s\n", item->is_auto ? " (auto)" : "", item->where);
    } else {
        fprintf(out, "  value:        none, there is no such listener\n");
    }
    fprintf(out, "  default:      ");
    if (config_key_has_default(key, path))
        yaml_put(key, key->def, out);
    else
        fprintf(out, "none, it must be given");
    if (example_is_told(key)) {
        fprintf(out, "\n  example:      ");
        example_put(key, out);
    }
    fprintf(out, "\n  allowed:      %s\n", config_value_allowed(key, arena));
    fprintf(out, "  a change:     takes effect %s\n",
            key->flags & CONFIG_F_RELOAD ? "with covey ctl reload" : "when the node is started again");
    fprintf(out, "  environment:  %s\n", config_env_name(env, path));
    config_record_keys_show(path, out);
    config_arena_free(arena);
}

static void section_explain(const struct config *conf, const char *path, FILE *out)
{
    for (size_t i = 0; i < conf->items_n; i++) {
        const struct config_item *item = &conf->items[i];
        size_t n = strlen(path);
        bool is_under = n == 0 || (strncmp(item->path, path, n) == 0 && item->path[n] == '.');
        if (!is_under || !item_has_value(item))
            continue;
        fprintf(out, "%s: ", item->path);
        yaml_put(item->key, config_item_shown(item), out);
        fprintf(out, "  # %s\n", item->key->meaning);
    }
}

enum err config_explain(const struct config *conf, const char *path, FILE *out)
{
    char plain[CONFIG_PATH_MAX + 8];
    const char *mark = strstr(path, "<name>");
    if (config_record_explain(conf, path, out))
        return OK;
    /* The path as the list of keys has it. */
    if (mark && strlen(path) < CONFIG_PATH_MAX) {
        snprintf(plain, sizeof plain, "%.*sdefault%s", (int)(mark - path), path, mark + strlen("<name>"));
        path = plain;
    }
    const struct config_key *key = config_key_find(path);
    if (key)
        key_explain(conf, key, path, out);
    else if (config_key_is_section(path))
        section_explain(conf, path, out);
    else
        return ERR_NOTFOUND;
    return OK;
}

void config_keys_show(FILE *out)
{
    for (size_t i = 0; i < config_keys_n(); i++) {
        fprintf(out, "%s: ", config_keys()[i].path);
        yaml_put(&config_keys()[i], config_keys()[i].def, out);
        fprintf(out, "  # %s\n", config_keys()[i].meaning);
    }
}

/* The place behind <name> in a path, or NULL. */
static const char *behind_name(const char *path)
{
    const char *mark = strchr(path, '>');
    return mark ? mark + 2 : NULL;
}

bool config_key_is_said(size_t at)
{
    const char *rest = behind_name(config_keys()[at].path);
    for (size_t i = 0; rest && i < at; i++) {
        const char *other = behind_name(config_keys()[i].path);
        if (other && strcmp(other, rest) == 0 &&
            strcmp(config_keys()[i].meaning, config_keys()[at].meaning) == 0)
            return true;
    }
    return false;
}

static void indent(size_t depth, FILE *out)
{
    fprintf(out, "%*s", (int)(2 * depth), "");
}

/* Prints the lines of the sections that path is in and before was not; returns how deep the key stands. */
static size_t sections_put(const char *before, const char *path, FILE *out)
{
    size_t depth = 0;
    bool is_same = true;
    for (;;) {
        size_t n = strcspn(path, "."), m = strcspn(before, ".");
        if (path[n] == 0)
            return depth;
        is_same = is_same && n == m && before[m] == '.' && strncmp(path, before, n) == 0;
        if (!is_same) {
            if (depth == 0)
                fputc('\n', out);
            indent(depth, out);
            if (*path == '<')
                fprintf(out, "default:\n");
            else
                fprintf(out, "%.*s:\n", (int)n, path);
        }
        path += n + 1;
        before += m + (before[m] == '.');
        depth++;
    }
}

/* True when both keys stand in one section. */
static bool is_beside(const char *a, const char *b)
{
    const char *dot = strrchr(b, '.');
    size_t n = dot ? (size_t)(dot - b) : 0;
    return dot && strncmp(a, b, n + 1) == 0 && !strchr(a + n + 1, '.');
}

static void comment_put(const struct config_key *key, size_t depth, struct config_arena *arena, FILE *out)
{
    paragraph_put(depth, "# ", config_key_about(key, arena), out);
    indent(depth, out);
    fprintf(out, "# Value: %s%s\n", config_value_allowed(key, arena),
            key->flags & CONFIG_F_RELOAD ? " (reload)" : "");
    if (!example_is_told(key))
        return;
    indent(depth, out);
    fputs("# Example: ", out);
    example_put(key, out);
    fputc('\n', out);
}

void config_default_show(FILE *out)
{
    struct config_arena *arena = config_arena_new();
    const char *before = "";
    fputs(
        "# The configuration of a Covey node: every key with its default, commented out.\n"
        "# To change one, remove the \"#\" of its line.\n"
        "#\n"
        "#   covey check-config         checks this file\n"
        "#   covey config show          prints what is in force, and where it comes from\n"
        "#   covey config explain KEY   tells all about a key\n"
        "#   covey ctl reload           lets a running node take what is marked (reload);\n"
        "#                              everything else waits for a restart\n"
        "#\n"
        "# Variables override the file: COVEY_MQTT__MAX_INFLIGHT=64 is mqtt.max_inflight. Relative paths\n"
        "# start at the folder of this file. Further listeners go beside \"default\", under a name of your\n"
        "# choice.\n",
        out);
    for (size_t i = 0; i < config_keys_n(); i++) {
        const struct config_key *key = &config_keys()[i];
        bool is_first = !is_beside(before, key->path);
        size_t depth = sections_put(before, key->path, out);
        before = key->path;
        if (!config_key_is_said(i)) {
            if (!is_first || !depth)
                fputc('\n', out);
            comment_put(key, depth, arena, out);
        }
        indent(depth, out);
        fprintf(out, "#%s: ", depth ? strrchr(key->path, '.') + 1 : key->path);
        yaml_put(key, key->def, out);
        fputc('\n', out);
    }
    config_arena_free(arena);
}
