/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "proto/base/check.h"

/* Version 4 keeps authentication and rights in plugins, each with a file of its own. Those for databases
 * become user sources, and all others are named. */

static const char *const database_plugins[] = {"mysql", "pgsql", "redis"};

/* Without the variable EMQX_LOADED_PLUGINS, a plugin counts as loaded if its settings are given. */
static bool is_loaded(struct emqx *e, const char *type)
{
    const struct hocon_item *list = hocon_find(&e->conf, "", "loaded_plugins");
    return hocon_first(&e->conf, import_text(e->i, "auth.%s", type)) &&
           (!list || (!list->is_unsure && strstr(list->value, import_text(e->i, "emqx_auth_%s", type))));
}

/* Does the item belong to a plugin that checks clients, besides those in `known`, which has blanks between
 * them? */
static bool is_of_another_plugin(struct emqx *e, const struct hocon_item *item, const char *known)
{
    if (strcmp(item->path, "loaded_plugins") != 0) {
        const char *type = item->path + strlen("auth.");
        return import_is_among(item->path, "exhook.server.*") ||
               (import_is_among(item->path, "auth.*") &&
                !import_is_among(import_keep(e->i, type, strcspn(type, ".")), known));
    }
    for (const char *p = item->value; *(p += strspn(p, ", |\n")); p += strcspn(p, ", |\n")) {
        const char *name = import_keep(e->i, p, strcspn(p, ", |\n"));
        if ((strstr(name, "auth") || strstr(name, "hook")) &&
            !(import_is_among(name, "emqx_auth_*") && import_is_among(name + strlen("emqx_auth_"), known)))
            return true;
    }
    return item->is_unsure;
}

static bool has_another_plugin(struct emqx *e, const char *known)
{
    for (const struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++)
        if (is_of_another_plugin(e, item, known))
            return true;
    return false;
}

/* Returns the plugins that are carried over, with blanks between them. acl.conf will deny everything in the
 * place of any other one, which the ACL of a database must not overrule. */
static const char *databases_take(struct emqx *e)
{
    const char *taken = "", *loaded = "";
    for (size_t k = 0; k < array_len(database_plugins); k++)
        if (is_loaded(e, database_plugins[k]))
            loaded = import_text(e->i, "%s %s", loaded, database_plugins[k]);
    const bool is_after_file = e->other_acl.file || has_another_plugin(e, loaded);
    for (size_t k = 0; k < array_len(database_plugins); k++) {
        const char *type = database_plugins[k];
        if (!import_is_among(type, loaded))
            continue;
        const struct import_place at = hocon_first(&e->conf, import_text(e->i, "auth.%s", type))->at;
        const char *why = emqx_plugin_source_take(e, type, is_after_file);
        if (why)
            import_note_add(e->i, at, "the plugin emqx_auth_%s is left out; %s", type, why);
        else if (*taken)
            import_widen(e->i, at,
                         "EMQX asked its plugins in the order in which they were loaded; put "
                         "user_sources into that order");
        taken = why ? taken : import_text(e->i, "%s %s", taken, type);
    }
    return taken;
}

static const char *http_plugin_take(struct emqx *e)
{
    const char *why = emqx_plugin_http_take(e);
    if (why)
        import_note_add(e->i, hocon_first(&e->conf, "auth.http")->at,
                        "the plugin emqx_auth_http is left out; %s", why);
    return why ? "" : "http";
}

/* Beside another plugin, nobody can tell when EMQX asked the HTTP server. */
void emqx_plugins(struct emqx *e)
{
    const bool is_http_alone = is_loaded(e, "http") && !has_another_plugin(e, "http") && !e->other_acl.file;
    const char *taken = is_http_alone ? http_plugin_take(e) : databases_take(e);
    for (struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++) {
        if (!is_of_another_plugin(e, item, taken))
            continue;
        if (!e->other_logins.file)
            import_break(e->i, item->at, "clients that a plugin of EMQX 4 has let in cannot log in");
        e->other_logins = e->other_acl = item->at;
        item->is_done = true;
        import_leave_out(e->i, item->at,
                         strcmp(item->path, "loaded_plugins") == 0 ? item->name : "a plugin's setting",
                         "plugins of EMQX 4 do not run here, so nobody comes in by them; see "
                         "docs/guide/authentication.md");
    }
}
