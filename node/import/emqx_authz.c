/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"

/* Converts authorization: the superusers of a password file, then the sources of EMQX in their order. A
 * source that is left out may have denied anything, so a denial of everything takes its place. */

struct authz {
    struct emqx *e;
    const struct emqx_file *given; /* an acl.conf of the command line */
    bool has_file;                 /* an acl.conf has been read */
    bool has_entries;              /* acl.conf stands for an earlier source */
    bool has_late_database;        /* a user source is asked after acl.conf */
    bool is_cut;                   /* a source is left out with all later ones */
    bool has_server;               /* authorization.http is set: Covey asks no later source */
};

/* why: NULL, or a reason besides the type of the source. */
static void source_close(struct authz *z, struct import_place at, const char *source, const char *why)
{
    import_acl_close(z->e->i, NULL, source);
    import_break(z->e->i, at, "acl.conf denies everything in the place of the ACL in %s", source);
    z->has_entries = true;
    import_note_add(
        z->e->i, at,
        "the ACL in %s is left out; %s%snobody can tell here what it denied, so a line of acl.conf denies "
        "everything in its place; write its entries there, or ask a server (authorization.http)",
        source, why ? why : "", why ? "; " : "");
}

/* ---- before the sources --------------------------------------------------------------------------- */

/* Elsewhere a client can have the name of a superuser without that user's password. */
static bool asks_users_first(const struct import_listener *l)
{
    return !l->methods || import_is_among(l->methods, "password_file*");
}

static void superusers_take(struct import *i)
{
    bool is_everywhere = true;
    for (unsigned n = 0; n < i->listeners_n; n++)
        is_everywhere &= asks_users_first(&i->listeners[n]);
    for (const struct import_user *u = i->users; u && u < i->users + i->users_n; u++) {
        struct import_acl_entry entry = {.allows = true, .user = u->name, .action = "all"};
        if (!u->is_superuser || u->is_gone)
            continue;
        if (is_everywhere)
            import_acl_add(i, &entry);
        else
            import_leave_out(i, u->place, "is_superuser",
                             "on some listeners a client can have this name without the user's password; it "
                             "counts on the others");
        for (unsigned n = 0; !is_everywhere && n < i->listeners_n; n++) {
            entry.on = i->listeners[n].id;
            if (asks_users_first(&i->listeners[n]))
                import_acl_add(i, &entry);
        }
    }
}

/* A zone of version 4 may do without the ACL. */
static void unchecked_take(struct emqx *e)
{
    for (const struct import_listener *l = e->i->listeners; l < e->i->listeners + e->i->listeners_n; l++) {
        if (emqx_skips_acl(e, l))
            import_acl_add(
                e->i, &(struct import_acl_entry){.allows = true, .who = "all", .on = l->id, .action = "all"});
    }
}

/* Version 4 denies by default, and has the setting for each zone. */
static void no_match_take(struct emqx *e)
{
    const struct hocon_item *denial = NULL, *allowance = NULL;
    bool allows =
        e->is_4 || strcmp(hocon_take_value(&e->conf, "authorization", "no_match", "allow"), "allow") == 0;
    for (unsigned n = 0; e->is_4 && n < e->i->listeners_n; n++) {
        const struct hocon_item *item = emqx_zone_take(e, &e->i->listeners[n], "acl_nomatch");
        bool is_allow = item && strcmp(item->value, "allow") == 0;
        allows &= is_allow;
        *(is_allow ? &allowance : &denial) = item;
    }
    if (allowance && !allows)
        import_lose(e->i, allowance->at, allowance->name, "another zone denies, and Covey has one setting");
    if (e->is_4 && !allowance && !denial)
        import_note_add(e->i, (struct import_place){e->main, 0},
                        "what acl.conf does not allow is denied, as in EMQX 4 without acl_nomatch");
    import_set(e->i, "authorization.no_match", "%s", allows ? "allow" : "deny");
    e->i->has_acl |= !allows;
}

/* ---- files ---------------------------------------------------------------------------------------- */

static void given_take(struct authz *z)
{
    for (const struct emqx_file *f = z->e->files; f < z->e->files + z->e->files_n; f++)
        if (f->kind == EMQX_ACL)
            emqx_acl(z->e, f->name, f->text);
    z->has_file = true;
}

/* A file of the command line replaces the one that path names. path NULL: acl.conf beside the settings. */
static void file_take(struct authz *z, const struct hocon_item *path)
{
    struct emqx *e = z->e;
    const struct import_place at = path ? path->at : (struct import_place){e->main, 0};
    const char *mounted = path ? NULL : emqx_mounted(e, "etc/acl.conf");
    const char *name = path ? emqx_file_of(e, path) : mounted ? mounted : "acl.conf", *text;
    uint32_t n;
    z->has_entries = true;
    if (z->given && path)
        import_leave_out(e->i, at, path->name, "the ACL file of the command line replaces it; nothing to do");
    if (z->given && !z->has_file)
        given_take(z);
    if (z->given)
        return;
    const char *role = path ? path->value : "etc/acl.conf";
    const struct import_mount *mount = emqx_mount_find(e, role);
    const bool is_absent = !path && !e->i->whole(e->i->ctx, at.file, name);
    if (mount && (emqx_mount_report_missing(e, role) || is_absent))
        source_close(z, mount->at, mount->is_given ? "a missing file" : "a mounted file",
                     emqx_ask_for(e, "acl.conf"));
    else if (is_absent || emqx_is_shipped(e, role, "etc/acl.conf"))
        emqx_shipped_acl(e);
    else if ((text = import_read(e->i, at, name, &n)))
        emqx_acl(e, name, bytes_of(text, n));
}

/* ---- sources -------------------------------------------------------------------------------------- */

/* Covey keeps the server's answers for as long as EMQX did. */
static void cache_take(struct emqx *e)
{
    const struct hocon_item *enable = hocon_find(&e->conf, "authorization.cache", "enable"),
                            *excludes = hocon_find(&e->conf, "authorization.cache", "excludes"),
                            *ttl = hocon_find(&e->conf, "authorization.cache", "ttl");
    const char *why;
    if ((enable && !emqx_is_on(enable)) || (excludes && *excludes->value))
        import_set(e->i, "authorization.http.cache_ttl", "0s");
    else if (ttl)
        emqx_value_set(e, ttl, "authorization.http.cache_ttl", &why); /* a longer time gets the default */
}

/* Covey asks acl.conf before the server and before a late database, so a later source would overrule them. */
static void later_close(struct authz *z, const char *under)
{
    z->is_cut = z->has_file = z->e->i->has_acl = true;
    import_set(z->e->i, "authorization.no_match", "deny");
    import_break(z->e->i, hocon_first(&z->e->conf, under)->at,
                 "what this source of authorization has allowed is denied");
    if (z->has_server)
        hocon_leave_out(&z->e->conf, under, "a source behind the authorization server",
                        "Covey asks the server last, and denies what it ignores; entries in acl.conf count "
                        "before the server");
    else
        hocon_leave_out(&z->e->conf, under, "a source behind a database",
                        "Covey cannot ask a database between two parts of acl.conf");
}

/* Adds a file to acl.conf, or the place of the built-in database. An export has the file's text as `rules`.
 */
static bool entries_take(struct authz *z, const char *type, const char *under)
{
    struct emqx *e = z->e;
    const bool is_file = strcmp(type, "file") == 0;
    const struct hocon_item *item;
    if (is_file && (item = hocon_take(&e->conf, under, "path"))) {
        file_take(z, item);
    } else if (is_file && (item = hocon_take(&e->conf, under, "rules"))) {
        emqx_acl(e, import_text(e->i, "%s:%u: rules", item->at.file, (unsigned)item->at.line),
                 bytes_str(item->value));
    } else if (!is_file && e->acl_table) {
        hocon_take(&e->conf, under, "max_rules");
        emqx_table_acl(e);
    } else {
        return false;
    }
    return z->has_entries = true;
}

static void source_take(struct authz *z, const char *under)
{
    struct emqx *e = z->e;
    const struct import_place at = hocon_first(&e->conf, under)->at;
    if (emqx_is_off(e, under)) {
        hocon_leave_out(&e->conf, under, "a source of authorization", "it is off; nothing to do");
        return;
    }
    const struct hocon_item *type = hocon_find(&e->conf, under, "type");
    const bool is_local = type && import_is_among(type->value, "file built_in_database");
    if (z->has_server || z->is_cut || (is_local && z->has_late_database)) {
        later_close(z, under);
        return;
    }
    hocon_take(&e->conf, under, "type");
    const char *why = type && strcmp(type->value, "built_in_database") == 0
                          ? "give mnesia/emqx_acl from the archive of emqx ctl data export"
                          : NULL;
    if (type && strcmp(type->value, "http") == 0 && !(why = emqx_http_take(e, EMQX_HTTP_AUTHZ, under))) {
        z->has_server = true;
        cache_take(e);
        return;
    }
    if (type && emqx_is_database(type->value) &&
        !(why = emqx_source_take(e, z->has_entries ? EMQX_SOURCE_ACL_AFTER_FILE : EMQX_SOURCE_ACL,
                                 type->value, under))) {
        z->has_late_database = z->has_entries;
        return;
    }
    if (is_local && entries_take(z, type->value, under))
        return;
    const char *name = type && import_is_among(type->value, "built_in_database http ldap mongodb mysql "
                                                            "postgresql redis file")
                           ? type->value
                           : "an unknown source";
    source_close(z, type ? type->at : at, name, why);
    hocon_leave_out(&e->conf, under, name, "these lines belong to an ACL that is left out");
}

static void sources_take(struct authz *z)
{
    struct emqx *e = z->e;
    const struct hocon_item *list = hocon_take(&e->conf, "authorization", "sources");
    const char *const *sources = hocon_members(&e->conf, "authorization.sources");
    if (list && (!list->is_list || *list->value))
        source_close(z, list->at, "an unknown source", NULL);
    if (e->is_4 && e->modules.is_whole && !import_is_among("emqx_mod_acl_internal", e->modules.names))
        import_note_add(e->i, e->modules.at,
                        "acl.conf is left out; emqx_mod_acl_internal is not loaded; nothing to do");
    else if (!list && !*sources)
        file_take(z, e->is_4 ? hocon_take(&e->conf, "", "acl_file") : NULL);
    for (; *sources && !e->i->failure; sources++)
        source_take(z, *sources);
    if (!z->has_file && z->given && z->has_server) {
        import_note_add(e->i, (struct import_place){z->given->name, 0},
                        "this file is left out; no source of authorization names a file");
    } else if (!z->has_file && z->given && !(e->is_chart && e->is_4)) {
        given_take(z);
        import_widen(e->i, (struct import_place){z->given->name, 0},
                     "no source of authorization names a file; EMQX did not use this one");
    }
}

/* Neither version keeps everything about access in emqx.conf. */
static void unseen_name(struct emqx *e)
{
    const struct import_place at = {e->main, 0};
    if (e->is_4 && !e->plugins.is_whole)
        import_remind(e->i, at,
                      "if plugins were loaded in the dashboard of EMQX, give data/loaded_plugins and their "
                      "files from etc/plugins too");
    if (e->is_4 && !emqx_file_find(e, EMQX_USERS))
        import_remind(e->i, at,
                      "if rules, applications or bans were made in the dashboard of EMQX, give the file of "
                      "emqx_ctl data export too");
    if (!e->is_4 && !e->has_cluster_hocon &&
        (!hocon_first(&e->conf, "authentication") || !hocon_first(&e->conf, "authorization.sources")))
        import_remind(e->i, at,
                      "what was set in the dashboard of EMQX is not in these files; if there is a "
                      "data/configs/cluster.hocon, give it too");
}

/* Version 4 asked its HTTP plugin before acl.conf, and Covey asks the server last. The plugin ignored user
 * names that begin with $. */
static void files_behind_server_close(struct emqx *e)
{
    hocon_take(&e->conf, "", "acl_file");
    e->i->has_acl = true;
    import_acl_add(e->i,
                   &(struct import_acl_entry){.who = "user_re", .user = bytes_str("^[$]"), .action = "all"});
    import_set(e->i, "authorization.no_match", "deny");
    import_remind(
        e->i, e->server_acl,
        "acl.conf is left out; Covey would ask it before the server, so it denies what the server ignores, "
        "and all topics to user names that begin with $");
}

void emqx_authz(struct emqx *e)
{
    struct authz z = {.e = e, .given = emqx_file_find(e, EMQX_ACL)};
    if (e->plugin_acl.file && (e->i->acl_n || e->other_acl.file))
        import_widen(e->i, e->plugin_acl,
                     "the ACL of this database may overrule the denials at the top of acl.conf; "
                     "only covey ctl ban add keeps a client out");
    if (!e->i->stores_users)
        superusers_take(e->i);
    unchecked_take(e);
    emqx_auto_subscribe(e);
    if (e->main)
        no_match_take(e);
    if (e->other_acl.file)
        source_close(&z, e->other_acl, "a plugin", NULL);
    if (e->missing_settings.file)
        source_close(&z, e->missing_settings, "the mounted settings", NULL);
    if (e->acl_export)
        emqx_data_export_acl(e);
    if (e->server_acl.file)
        files_behind_server_close(e);
    else if (e->main)
        sources_take(&z);
    else
        given_take(&z);
    if (e->main)
        unseen_name(e);
}
