/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/container/compose.h"
#include "node/import/emqx_i.h"
#include "node/import/mnesia.h"
#include "node/import/container/mounts.h"
#include "proto/base/check.h"

#include <ctype.h>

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
    if (import_has_ending(name, "loaded_plugins") || import_has_ending(name, "loaded_modules"))
        return EMQX_LOADED;
    if (import_has_ending(name, ".csv") || import_has_ending(name, ".json") ||
        import_has_ending(name, ".tsv") ||
        import_is_among(start, "user_id* \"user_id\"* sep=* [* {\"version\"*"))
        return EMQX_USERS;
    if (import_is_among(start, "{allow* {deny*") || (!*start && import_has_ending(name, "acl.conf")))
        return EMQX_ACL;
    if (compose_is(name, text) || import_has_line(text, "emqxConfig:") ||
        import_is_among(start, "environment:*"))
        return EMQX_COMPOSE;
    return emqx_env_is(text) ? EMQX_VARIABLES : EMQX_SETTINGS;
}

void emqx_file_put(struct emqx *e, struct emqx_file file)
{
    if (e->files_n == IMPORT_FILES_MAX)
        import_fail(e->i, (struct import_place){file.name, 0}, "too many files");
    else
        e->files[e->files_n++] = file;
}

void emqx_given_add(struct emqx *e, const char *name)
{
    struct import *i = e->i;
    const struct import_place at = {name, 0};
    uint32_t n = 0;
    const char *read = import_read_any(i, at, name, &n);
    const struct bytes text = bytes_of(read, n);
    if (read && import_is_blank(text))
        import_fail(i, at, "is empty: is it whole?");
    if (i->failure || import_is_foreign(i, name, text))
        return;
    e->has_part |= import_has_ending(name, "configs/cluster.hocon");
    if (strcmp(import_base_name(name), "META.hocon") == 0)
        import_note_add(i, at, "this file is left out; it has only the version of an export; nothing to do");
    else
        emqx_file_put(e, (struct emqx_file){name, text, kind_of(i, name, text), name});
}

static const struct emqx_file *role_find(const struct emqx *e, const char *role)
{
    for (const struct emqx_file *f = e->files; f < e->files + e->files_n; f++)
        if (import_has_ending(f->role, import_base_name(role)))
            return f;
    return NULL;
}

/* ---- settings ------------------------------------------------------------------------------------- */

/* A later layer replaces an earlier one. Early releases of version 5 have the files "-override.conf". */
enum layer { BASE, DASHBOARD, FILES, VARIABLES, OVERRIDES, LOCAL_OVERRIDES, LAYERS };

static enum layer layer_of(const struct emqx_file *f)
{
    if (f->kind != EMQX_SETTINGS)
        return f->kind == EMQX_VARIABLES || f->kind == EMQX_COMPOSE ? VARIABLES : LAYERS;
    return import_has_ending(f->role, "base.hocon")            ? BASE
           : import_has_ending(f->role, "cluster.hocon")       ? DASHBOARD
           : import_has_ending(f->role, "local-override.conf") ? LOCAL_OVERRIDES
           : import_has_ending(f->role, "-override.conf")      ? OVERRIDES
                                                               : FILES;
}

/* A plugin's file has none of these sections, so it leaves emqx.conf as it is shipped. */
static void settings_read(struct emqx *e, const struct emqx_file *f)
{
    const json_int_t before = e->conf.serial;
    hocon_read(&e->conf, f->name, f->text);
    e->has_settings_file |= import_has_ending(f->role, "emqx.conf");
    for (const struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++)
        e->has_settings_file |= item->serial > before &&
                                import_is_among(item->path, "node.* listener.* zone.* allow_anonymous acl_*");
}

static void layer_read(struct emqx *e, enum layer layer)
{
    for (const struct emqx_file *f = e->files; f < e->files + e->files_n && !e->i->failure; f++) {
        if (layer_of(f) != layer)
            continue;
        if (layer < FILES && role_find(e, "cluster-override.conf")) {
            import_note_add(
                e->i, (struct import_place){f->name, 0},
                "this file is left out; EMQX ignores it beside cluster-override.conf; nothing to do");
            continue;
        }
        if (!e->main || import_has_ending(f->role, "emqx.conf") ||
            (layer == VARIABLES && !e->has_settings_file && e->is_4))
            e->main = f->kind == EMQX_COMPOSE && e->i->service.name ? e->i->service.place.file : f->name;
        e->has_cluster_hocon |= layer == DASHBOARD || import_has_ending(f->role, "cluster-override.conf");
        if (f->kind == EMQX_SETTINGS)
            settings_read(e, f);
    }
}

/* ---- the files of a container or of a folder ------------------------------------------------------ */

/* name may be NULL. */
static void found_add(struct emqx *e, enum emqx_kind kind, const char *role, const char *name)
{
    uint32_t n;
    const char *text = name ? import_read(e->i, (struct import_place){name, 0}, name, &n) : NULL;
    if (text)
        emqx_file_put(e, (struct emqx_file){name, bytes_of(text, n), kind, role});
}

/* Adds a file that is mounted or in a given folder, unless the command line has one of that name. */
static void mounted_add(struct emqx *e, enum emqx_kind kind, const char *role)
{
    if (role_find(e, role))
        return;
    if (emqx_mount_report_missing(e, role)) {
        e->has_unseen = true;
        e->missing_settings = emqx_mount_find(e, role)->at;
    }
    found_add(e, kind, role, emqx_mounted(e, role));
}

/* Whoever mounts the file of a plugin that checks clients probably loads it somehow. */
static void unloaded_plugin_name(struct emqx *e, const struct import_mount *m)
{
    const char *file = import_base_name(m->target), *name = import_keep(e->i, file, strcspn(file, "."));
    if (e->plugins.names && emqx_plugin_checks_clients(name) && !import_is_among(name, e->plugins.names))
        import_remind(e->i, m->at,
                      "the file of %s is mounted, but that plugin is not loaded; if a command or a script "
                      "loads it, add it to EMQX_LOADED_PLUGINS and import again",
                      name);
}

/* A mounted directory has the files of all plugins, so only those of the loaded ones count. A file that is
 * mounted by itself is meant to be used. */
static void plugin_files_add(struct emqx *e)
{
    const char *names = import_text(e->i, "emqx_management emqx_dashboard emqx_retainer %s",
                                    e->plugins.names ? e->plugins.names : "");
    for (const char *p = names; *(p += strspn(p, " ")); p += strcspn(p, " "))
        mounted_add(e, EMQX_SETTINGS, import_text(e->i, "etc/plugins/%.*s.conf", (int)strcspn(p, " "), p));
    for (size_t k = 0; k < e->i->service.mounts_n; k++) {
        const struct import_mount *m = &e->i->service.mounts[k];
        if (!import_is_among(m->target, EMQX_HOME "etc/plugins/*"))
            continue;
        unloaded_plugin_name(e, m);
        if (!e->plugins.is_whole)
            mounted_add(e, EMQX_SETTINGS, m->target);
    }
}

/* A file beside an emqx.conf of the command line, which stands for the folder etc; NULL: there is none. */
static const char *beside_settings(struct emqx *e, const char *name)
{
    const struct emqx_file *f = role_find(e, "emqx.conf");
    if (!f || f->role != f->name || (e->i->service.place.file && !emqx_may_have_own(e, "etc/base.hocon")))
        return NULL;
    const size_t n = (size_t)(import_base_name(f->name) - f->name);
    return import_in_folder(e->i, n ? import_keep(e->i, f->name, n) : ".", name);
}

static void files_of_5_add(struct emqx *e)
{
    if (!e->predates_base_hocon)
        mounted_add(e, EMQX_SETTINGS, "etc/base.hocon");
    if (!e->predates_base_hocon && !role_find(e, "base.hocon"))
        found_add(e, EMQX_SETTINGS, "etc/base.hocon", beside_settings(e, "base.hocon"));
    mounted_add(e, EMQX_SETTINGS, "data/configs/cluster.hocon");
    if (emqx_mounted(e, "data/configs/cluster-override.conf"))
        mounted_add(e, EMQX_SETTINGS, "data/configs/cluster-override.conf");
    if (emqx_mounted(e, "data/configs/local-override.conf") &&
        (role_find(e, "cluster-override.conf") || !role_find(e, "cluster.hocon")))
        mounted_add(e, EMQX_SETTINGS, "data/configs/local-override.conf");
    if (!role_find(e, "cluster.hocon"))
        found_add(e, EMQX_SETTINGS, "data/configs/cluster.hocon", e->exported_settings);
}

/* An override file counts last, wherever it stands on the command line. */
static void variables_read(struct emqx *e, struct emqx_variables *to)
{
    size_t composed_n = 0;
    for (const struct emqx_file *f = e->files; f < e->files + e->files_n && !e->i->failure; f++) {
        composed_n += f->kind == EMQX_COMPOSE;
        if (f->kind == EMQX_VARIABLES)
            emqx_env_read(e, to, f->name, f->text);
        else if (f->kind == EMQX_COMPOSE && !compose_is_override(f->role))
            emqx_compose_read(e, to, f->name, f->text);
    }
    if (composed_n == 1)
        found_add(e, EMQX_COMPOSE, "compose.override.yaml",
                  compose_override_find(e->i, emqx_file_find(e, EMQX_COMPOSE)->name));
    for (const struct emqx_file *f = e->files; f < e->files + e->files_n && !e->i->failure; f++)
        if (f->kind == EMQX_COMPOSE && compose_is_override(f->role))
            emqx_compose_read(e, to, f->name, f->text);
}

/* ---- files that were not read --------------------------------------------------------------------- */

static void unread_name(struct emqx *e, const char *role)
{
    const struct import_place container = e->i->service.place;
    e->has_unseen = true;
    import_widen(e->i, container.file ? container : (struct import_place){e->main ? e->main : role, 0},
                 "%s%s is not read; give EMQX's folders etc and data",
                 container.file ? "the container's " : "", role);
}

static bool may_exist_unread(struct emqx *e, const char *role)
{
    return !role_find(e, role) && !emqx_is_folder_seen(e, role) &&
           (emqx_may_have_own(e, role) || (e->has_part && !e->i->service.place.file));
}

/* The head of the shipped emqx.conf names base.hocon. A copy of that file has no vm.args beside it. */
static bool may_have_base_hocon(struct emqx *e)
{
    const struct emqx_file *f = role_find(e, "emqx.conf");
    if (e->predates_base_hocon || role_find(e, "base.hocon") || emqx_is_folder_seen(e, "etc/base.hocon") ||
        beside_settings(e, "vm.args"))
        return false;
    if (e->i->service.place.file || !f)
        return may_exist_unread(e, "etc/base.hocon");
    return memmem(f->text.p, f->text.n, "base.hocon", strlen("base.hocon")) != NULL;
}

/* The access settings of base.hocon count only until somebody changes them in the dashboard. */
static bool has_access_in_base_hocon(const struct emqx *e)
{
    const struct emqx_file *base = role_find(e, "base.hocon");
    for (const struct hocon_item *item = e->conf.v; base && item < e->conf.v + e->conf.n; item++)
        if (import_is_among(item->path, "authentication* authorization.*") &&
            strcmp(item->at.file, base->name) == 0)
            return true;
    return false;
}

/* The dashboard may have loaded a plugin that checks clients. A chart mounts its own list. */
static void unread_plugins_name(struct emqx *e)
{
    static const char list[] = "data/loaded_plugins";
    if (e->plugins.is_whole || e->is_chart || !may_exist_unread(e, list))
        return;
    if (!e->i->service.place.file)
        unread_name(e, list);
    else if (emqx_mount_find(e, list))
        e->has_unseen = true;
}

static void unread_files_name(struct emqx *e)
{
    static const char saved[] = "data/configs/cluster.hocon";
    const struct hocon_item *data = hocon_find(&e->conf, "node", "data_dir");
    if (!e->has_settings_file &&
        (emqx_may_have_own(e, "etc/emqx.conf") || may_exist_unread(e, "etc/emqx.conf")))
        unread_name(e, "etc/emqx.conf");
    if (e->is_4) {
        unread_plugins_name(e);
        return;
    }
    if (may_have_base_hocon(e))
        unread_name(e, "etc/base.hocon");
    if (e->has_cluster_hocon)
        return;
    if (data && e->i->service.place.file &&
        !import_is_among(data->value, "data data/ ./data " EMQX_HOME "data*")) {
        e->has_unseen = true;
        import_widen(e->i, data->at,
                     "configs/cluster.hocon of this folder is not read; give that file too, "
                     "or one of that name with only {} if there is none");
    } else if (emqx_is_folder_seen(e, saved)) {
        e->has_cluster_hocon = true;
    } else if (may_exist_unread(e, saved) || has_access_in_base_hocon(e)) {
        unread_name(e, saved);
    }
}

/* The dashboard's settings alone do not show that EMQX admitted everybody. */
static void lone_settings_name(struct emqx *e)
{
    bool is_open = false;
    for (unsigned n = 0; n < e->i->listeners_n; n++)
        is_open |= e->i->listeners[n].admits_anonymous;
    if (is_open && !e->is_4 && !e->has_settings_file && !e->i->service.place.file &&
        !hocon_first(&e->conf, "authentication"))
        import_widen(e->i, (struct import_place){e->main, 0},
                     "anonymous clients may connect, but etc/emqx.conf and etc/base.hocon are not read; give "
                     "EMQX's folders etc and data");
}

/* ---- the import ----------------------------------------------------------------------------------- */

/* The variables say which files there are, and then override them. */
static void all_read(struct emqx *e)
{
    struct emqx_variables variables = {0};
    emqx_version_by_folder(e);
    variables_read(e, &variables);
    mounted_add(e, EMQX_SETTINGS, "etc/emqx.conf");
    emqx_version_by_conf(e, role_find(e, "emqx.conf"));
    if (!e->is_4)
        files_of_5_add(e);
    if (e->is_4 || !import_is_in_given_folder(e->i, EMQX_HOME "etc")) {
        mounted_add(e, EMQX_LOADED, "data/loaded_plugins");
        mounted_add(e, EMQX_LOADED, "data/loaded_modules");
    }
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
    emqx_version_by_settings(e);
    emqx_names_update(e);
    emqx_version_guess_name(e);
    unread_files_name(e);
    emqx_shipped_settings(e);
    emqx_exhook(e);
    emqx_attrs(e);
    emqx_listeners(e);
    emqx_plugins(e);
    emqx_authn(e);
    lone_settings_name(e);
    emqx_authz(e);
    emqx_web_hook(e);
    emqx_rules(e);
    emqx_api(e);
    emqx_rest(e);
    if (!e->i->failure)
        emqx_remedy_write(e);
}

bool import_emqx(struct import *i, const char *const *names, size_t names_n)
{
    struct emqx_file files[IMPORT_FILES_MAX];
    struct emqx e = {.i = i, .files = files};
    const char *folders[IMPORT_FILES_MAX];
    size_t folders_n = 0;
    if (names_n > IMPORT_FILES_MAX)
        return import_fail(i, (struct import_place){"", 0}, "too many files");
    for (size_t n = 0; n < names_n && !i->failure; n++)
        if ((folders[folders_n] = import_in_folder(i, names[n], "")))
            folders_n++;
        else
            emqx_given_add(&e, names[n]);
    for (size_t n = 0; n < folders_n && !i->failure; n++)
        emqx_folder_take(&e, folders[n], emqx_file_find(&e, EMQX_COMPOSE) != NULL);
    if (i->failure)
        return false;
    hocon_init(&e.conf, i);
    all_read(&e);
    if (!i->failure)
        all_take(&e);
    hocon_fini(&e.conf);
    return import_finish(i);
}
