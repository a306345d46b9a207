/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "node/import/mnesia.h"
#include "proto/base/check.h"
#include "proto/base/textfile.h"

#include <ctype.h>
#include <strings.h>

/* The importer for EMQX: what each file is, and in which order the files count. */

bool emqx_is_on(const struct hocon_item *item)
{
    return item && import_is_among(item->value, "true on");
}

bool emqx_is_off(struct emqx *e, const char *under)
{
    struct hocon_item *items[] = {hocon_find(&e->conf, under, "enable"),
                                  hocon_find(&e->conf, under, "enabled")};
    bool is_off = false;
    for (size_t k = 0; k < array_len(items); k++) {
        if (items[k] && import_is_among(items[k]->value, "false off"))
            is_off = true;
        else if (items[k])
            items[k]->is_done = true;
    }
    return is_off;
}

const struct emqx_file *emqx_file_find(const struct emqx *e, enum emqx_kind kind)
{
    for (const struct emqx_file *f = e->files; f < e->files + e->files_n; f++)
        if (f->kind == kind)
            return f;
    return NULL;
}

bool emqx_is_in_a_file(const struct emqx *e, const char *under)
{
    hocon_each (item, &e->conf, under)
        for (const struct emqx_file *f = e->files; f < e->files + e->files_n; f++)
            if (f->kind == EMQX_SETTINGS && item->at.line && strcmp(item->at.file, f->name) == 0)
                return true;
    return false;
}

/* ---- kinds of files ------------------------------------------------------------------------------- */

static bool has_ending(const char *name, const char *ending)
{
    size_t n = strlen(name), ending_n = strlen(ending);
    return n >= ending_n && strcasecmp(name + n - ending_n, ending) == 0;
}

static bool has_line(struct bytes text, const char *start)
{
    struct text_lines lines = {.rest = text};
    for (struct bytes line; text_line_next(&lines, &line);)
        if (bytes_starts(line, bytes_str(start)))
            return true;
    return false;
}

/* The first characters that are neither blanks nor comments. */
static const char *start_of(struct import *i, struct bytes text)
{
    char start[32];
    size_t n = 0;
    bool is_comment = false;
    for (uint32_t at = 0; at < text.n && n < sizeof start; at++) {
        is_comment = text.p[at] == '%' || text.p[at] == '#' || (is_comment && text.p[at] != '\n');
        if (!is_comment && text.p[at] > ' ')
            start[n++] = (char)tolower(text.p[at]);
    }
    return import_keep(i, start, n);
}

static enum emqx_kind kind_of(struct import *i, const char *name, struct bytes text)
{
    const char *start = start_of(i, text);
    if (mnesia_is_backup(text))
        return EMQX_TABLE;
    if (has_ending(name, "loaded_plugins") || has_ending(name, "loaded_modules"))
        return EMQX_LOADED;
    if (has_ending(name, ".csv") || has_ending(name, ".json") || has_ending(name, ".tsv") ||
        import_is_among(start, "user_id* \"user_id\"* sep=* [* {\"version\"*"))
        return EMQX_USERS;
    if (import_is_among(start, "{allow* {deny*") || (!*start && has_ending(name, "acl.conf")))
        return EMQX_ACL;
    if (has_ending(name, ".yml") || has_ending(name, ".yaml") || has_line(text, "services:") ||
        import_is_among(start, "environment:*"))
        return EMQX_COMPOSE;
    return emqx_env_is(text) ? EMQX_VARIABLES : EMQX_SETTINGS;
}

/* ---- settings ------------------------------------------------------------------------------------- */

/* A later layer replaces an earlier one. Early releases of version 5 have the files "-override.conf". */
enum layer { BASE, DASHBOARD, FILES, VARIABLES, OVERRIDES, LAYERS };

static enum layer layer_of(const struct emqx_file *f)
{
    if (f->kind != EMQX_SETTINGS)
        return f->kind == EMQX_VARIABLES || f->kind == EMQX_COMPOSE ? VARIABLES : LAYERS;
    return has_ending(f->role, "base.hocon")       ? BASE
           : has_ending(f->role, "cluster.hocon")  ? DASHBOARD
           : has_ending(f->role, "-override.conf") ? OVERRIDES
                                                   : FILES;
}

/* A plugin's file has none of these sections, so it leaves emqx.conf as it is shipped. */
static void settings_read(struct emqx *e, const struct emqx_file *f)
{
    const json_int_t before = e->conf.serial;
    hocon_read(&e->conf, f->name, f->text);
    e->has_settings_file |= has_ending(f->role, "emqx.conf");
    for (const struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++)
        e->has_settings_file |= item->serial > before &&
                                import_is_among(item->path, "node.* listener.* zone.* allow_anonymous acl_*");
}

static void layer_read(struct emqx *e, enum layer layer)
{
    for (const struct emqx_file *f = e->files; f < e->files + e->files_n && !e->i->failure; f++) {
        if (layer_of(f) != layer)
            continue;
        if (!e->main || has_ending(f->role, "emqx.conf") ||
            (layer == VARIABLES && !e->has_settings_file && e->is_4))
            e->main = f->kind == EMQX_COMPOSE && e->i->service.name ? e->i->service.place.file : f->name;
        e->has_cluster_hocon |= layer == DASHBOARD || has_ending(f->role, "cluster-override.conf");
        if (f->kind == EMQX_SETTINGS)
            settings_read(e, f);
    }
}

/* ---- the files of a container --------------------------------------------------------------------- */

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

static bool has_file(const struct emqx *e, const char *role)
{
    for (const struct emqx_file *f = e->files; f < e->files + e->files_n; f++)
        if (has_ending(f->role, base_name(role)))
            return true;
    return false;
}

/* Adds a file that the container mounts, unless the command line has one of that name. */
static void mounted_add(struct emqx *e, enum emqx_kind kind, const char *role)
{
    uint32_t n;
    if (has_file(e, role))
        return;
    if (emqx_mount_report_missing(e, role)) {
        e->has_unseen = true;
        e->missing_settings = emqx_mount_find(e, role)->at;
    }
    const char *name = emqx_mounted(e, role);
    const char *text = name ? import_read(e->i, (struct import_place){name, 0}, name, &n) : NULL;
    if (text) /* import_read() takes no more than IMPORT_FILES_MAX */
        e->files[e->files_n++] = (struct emqx_file){name, bytes_of(text, n), kind, role};
}

/* A mounted directory has the files of all plugins, so only those of the loaded ones count. A file that is
 * mounted by itself is meant to be used. */
static void plugin_files_add(struct emqx *e)
{
    const char *names = import_text(e->i, "emqx_management emqx_dashboard emqx_retainer %s",
                                    e->plugins.names ? e->plugins.names : "");
    for (const char *p = names; *(p += strspn(p, " ")); p += strcspn(p, " "))
        mounted_add(e, EMQX_SETTINGS, import_text(e->i, "etc/plugins/%.*s.conf", (int)strcspn(p, " "), p));
    for (size_t k = 0; k < e->mounts_n && !e->plugins.is_whole; k++)
        if (import_is_among(e->mounts[k].target, "/opt/emqx/etc/plugins/*"))
            mounted_add(e, EMQX_SETTINGS, e->mounts[k].target);
}

static void unread_name(struct emqx *e, const char *role)
{
    if (has_file(e, role) || !emqx_may_have_own(e, role))
        return;
    e->has_unseen = true;
    import_widen(e->i, e->i->service.place,
                 "the container's %s is not read; if it has one, give that file too", role);
}

/* Compose merges the first of these that exists into a file with a default name, unless it is given several
 * files. */
static const char override_names[] =
    "compose.override.yml compose.override.yaml docker-compose.override.yml docker-compose.override.yaml";

static void override_add(struct emqx *e)
{
    const struct emqx_file *first = emqx_file_find(e, EMQX_COMPOSE);
    const char *name = NULL;
    uint32_t n;
    if (!first || !import_is_among(base_name(first->name),
                                   "compose.yaml compose.yml docker-compose.yml docker-compose.yaml"))
        return;
    for (const struct emqx_file *f = first + 1; f < e->files + e->files_n; f++)
        if (f->kind == EMQX_COMPOSE)
            return;
    for (const char *p = override_names; !name && *(p += strspn(p, " ")); p += strcspn(p, " "))
        name = e->i->whole(e->i->ctx, first->name, import_keep(e->i, p, strcspn(p, " ")));
    const struct import_place at = {name, 0};
    const char *text = name ? import_read(e->i, at, name, &n) : NULL;
    if (!text)
        return;
    e->files[e->files_n++] =
        (struct emqx_file){name, bytes_of(text, n), EMQX_COMPOSE, "compose.override.yaml"};
    import_remind(e->i, at,
                  "this file is merged into %s, as Compose does; if you run Compose with -f, import the "
                  "output of docker compose -f FILE config",
                  first->name);
}

/* An override file counts last, wherever it stands on the command line. */
static void variables_read(struct emqx *e, struct emqx_variables *to)
{
    for (const struct emqx_file *f = e->files; f < e->files + e->files_n && !e->i->failure; f++)
        if (f->kind == EMQX_VARIABLES)
            emqx_env_read(e, to, f->name, f->text);
        else if (f->kind == EMQX_COMPOSE && !import_is_among(base_name(f->role), override_names))
            emqx_compose_read(e, to, f->name, f->text);
    override_add(e);
    for (const struct emqx_file *f = e->files; f < e->files + e->files_n && !e->i->failure; f++)
        if (f->kind == EMQX_COMPOSE && import_is_among(base_name(f->role), override_names))
            emqx_compose_read(e, to, f->name, f->text);
}

/* ---- the import ----------------------------------------------------------------------------------- */

/* The variables say which files there are, and then override them. */
static void all_read(struct emqx *e)
{
    struct emqx_variables variables = {0};
    variables_read(e, &variables);
    mounted_add(e, EMQX_SETTINGS, "etc/emqx.conf");
    if (!e->is_4) {
        mounted_add(e, EMQX_SETTINGS, "etc/base.hocon");
        mounted_add(e, EMQX_SETTINGS, "data/configs/cluster.hocon");
    }
    mounted_add(e, EMQX_LOADED, "data/loaded_plugins");
    mounted_add(e, EMQX_LOADED, "data/loaded_modules");
    emqx_loaded_read(e, &variables);
    plugin_files_add(e);
    for (int layer = BASE; layer < LAYERS; layer++) {
        layer_read(e, (enum layer)layer);
        if (layer == VARIABLES)
            emqx_env_apply(e, &variables);
    }
}

static void all_take(struct emqx *e)
{
    emqx_version_settle(e);
    if (!e->has_settings_file)
        unread_name(e, "etc/emqx.conf");
    if (!e->is_4)
        unread_name(e, "data/configs/cluster.hocon");
    emqx_shipped_settings(e);
    emqx_exhook(e);
    emqx_attrs(e);
    emqx_listeners(e);
    emqx_plugins(e);
    emqx_authn(e);
    emqx_authz(e);
    emqx_web_hook(e);
    emqx_rules(e);
    emqx_api(e);
    emqx_rest(e);
}

bool import_emqx(struct import *i, const char *const *names, size_t names_n)
{
    struct emqx_file files[IMPORT_FILES_MAX];
    struct emqx e = {.i = i, .files = files, .files_n = names_n, .ports = ""};
    if (names_n > IMPORT_FILES_MAX)
        return import_fail(i, (struct import_place){"", 0}, "too many files");
    for (size_t n = 0; n < names_n; n++) {
        uint32_t text_n = 0;
        const char *text = import_read_any(i, (struct import_place){names[n], 0}, names[n], &text_n);
        if (text && import_is_blank(bytes_of(text, text_n)))
            import_fail(i, (struct import_place){names[n], 0}, "is empty: is it whole?");
        if (i->failure || import_is_foreign(i, names[n], bytes_of(text, text_n)))
            return false;
        struct bytes all = bytes_of(text, text_n);
        files[n] = (struct emqx_file){names[n], all, kind_of(i, names[n], all), names[n]};
    }
    hocon_init(&e.conf, i);
    all_read(&e);
    if (!i->failure)
        all_take(&e);
    hocon_fini(&e.conf);
    return import_finish(i);
}
