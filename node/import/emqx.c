/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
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

static void layer_read(struct emqx *e, enum layer layer)
{
    struct emqx_variables variables = {0};
    for (const struct emqx_file *f = e->files; f < e->files + e->files_n && !e->i->failure; f++) {
        if (layer_of(f) != layer)
            continue;
        if (!e->main || has_ending(f->role, "emqx.conf"))
            e->main = f->name;
        e->has_settings_file |= f->kind == EMQX_SETTINGS;
        e->has_cluster_hocon |= layer == DASHBOARD || has_ending(f->role, "cluster-override.conf");
        if (f->kind == EMQX_SETTINGS)
            hocon_read(&e->conf, f->name, f->text);
        else if (f->kind == EMQX_VARIABLES)
            emqx_env_read(e, &variables, f->name, f->text);
        else
            emqx_compose_read(e, &variables, f->name, f->text);
    }
    emqx_env_apply(e, &variables);
}

static void all_take(struct emqx *e)
{
    for (int layer = BASE; layer < LAYERS; layer++)
        layer_read(e, (enum layer)layer);
    if (e->i->failure)
        return;
    emqx_version_settle(e);
    emqx_exhook(e);
    emqx_listeners(e);
    emqx_plugins(e);
    emqx_authn(e);
    emqx_authz(e);
    emqx_rules(e);
    emqx_rest(e);
}

/* Adds the files of settings that the container has, unless the command line has one for the same layer. */
static void mounted_add(struct emqx *e, struct emqx_file *files)
{
    static const char *const roles[] = {"etc/base.hocon", "data/configs/cluster.hocon", "etc/emqx.conf"};
    for (size_t k = 0; k < array_len(roles) && !e->i->failure; k++) {
        struct emqx_file f = {.kind = EMQX_SETTINGS, .role = roles[k]};
        bool is_given = false;
        uint32_t n;
        for (size_t at = 0; at < e->files_n; at++)
            is_given |= layer_of(&files[at]) == layer_of(&f);
        if (is_given)
            continue;
        f.name = emqx_mounted(e, f.role);
        const char *text = f.name ? import_read(e->i, (struct import_place){f.name, 0}, f.name, &n) : NULL;
        if (text) { /* import_read() takes no more than IMPORT_FILES_MAX */
            f.text = bytes_of(text, n);
            files[e->files_n++] = f;
        } else if (layer_of(&f) != BASE && (e->is_built || emqx_is_mounted(e, f.role))) {
            e->has_unseen = true;
            import_widen(e->i, e->service,
                         "the container's %s is not read; if it has one, give that file too", f.role);
        }
    }
}

bool import_emqx(struct import *i, const char *const *names, size_t names_n)
{
    struct emqx_file files[IMPORT_FILES_MAX];
    struct emqx e = {.i = i, .files = files, .files_n = names_n};
    if (names_n > IMPORT_FILES_MAX)
        return import_fail(i, (struct import_place){"", 0}, "too many files");
    for (size_t n = 0; n < names_n; n++) {
        uint32_t text_n = 0;
        const char *text = import_read(i, (struct import_place){names[n], 0}, names[n], &text_n);
        if (text && import_is_blank(bytes_of(text, text_n)))
            import_fail(i, (struct import_place){names[n], 0}, "is empty: is it whole?");
        if (i->failure || import_is_foreign(i, names[n], bytes_of(text, text_n)))
            return false;
        struct bytes all = bytes_of(text, text_n);
        files[n] = (struct emqx_file){names[n], all, kind_of(i, names[n], all), names[n]};
        if (files[n].kind == EMQX_COMPOSE)
            emqx_compose_mounts(&e, names[n], all);
    }
    mounted_add(&e, files);
    hocon_init(&e.conf, i);
    all_take(&e);
    hocon_fini(&e.conf);
    return import_finish(i);
}
