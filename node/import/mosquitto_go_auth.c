/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/mosquitto_i.h"
#include "node/import/sources.h"
#include "proto/base/check.h"
#include "proto/topic/utf8.h"

#include <stdlib.h>

/* The backends of the plugin mosquitto-go-auth: databases, an HTTP server, and files. The plugin allows what
 * any of its backends allows, so leaving one out gives nobody more rights. */

/* Options that change neither a query nor what its answer means. */
static const char go_auth_tunings[] =
    "log_* cache cache_* auth_cache_seconds acl_cache_seconds auth_jitter_seconds "
    "acl_jitter_seconds retry_count hasher hasher_* prefixes strip_prefix";
static const char backend_tunings[] = "connect_tries allow_native_passwords hasher hasher_*";
static const char backend_prefixes[] =
    "pg_* mysql_* redis_* ldap_* jwt_* http_* files_* sqlite_* mongo_* grpc_* js_* "
    "plugin_* password_path acl_path";

struct backend {
    struct mosquitto *m;
    const struct line *plugin;
    const char *prefix; /* of its options: "pg" */
    json_t *record;
};

static const char *option_name(const struct line *l)
{
    return l->name + strlen("plugin_opt_");
}

static const char *plugin_option(const struct backend *b, const char *name, const char *def)
{
    const struct line *l =
        mosquitto_find(b->m, b->plugin->number, import_text(b->m->i, "plugin_opt_%s", name));
    return l ? l->value : def;
}

static const char *backend_option(const struct backend *b, const char *name, const char *def)
{
    return plugin_option(b, import_text(b->m->i, "%s_%s", b->prefix, name), def);
}

/* Returns the name of an option behind the backend's prefix, or NULL if the line is none of its options. */
static const char *backend_key(const struct backend *b, const struct line *l)
{
    const size_t n = strlen(b->prefix);
    const bool is_its = l->owner == b->plugin->number && strncmp(option_name(l), b->prefix, n) == 0 &&
                        option_name(l)[n] == '_';
    return is_its ? option_name(l) + n + 1 : NULL;
}

/* NULL, or why the backend is left out. */
static const char *backend_line_take(struct backend *b, const struct line *l, const char *name)
{
    static const char *const names[][2] = {{"dbname db", "database"},
                                           {"user bind_dn", "username"},
                                           {"password bind_password", "password"},
                                           {"userquery", "user_query"},
                                           {"superquery", "superuser_query"},
                                           {"aclquery", "acl_query"},
                                           {"user_dn", "base_dn"},
                                           {"user_filter", "filter"},
                                           {"sslrootcert", "ssl.cacertfile"},
                                           {"sslcert", "ssl.certfile"},
                                           {"sslkey", "ssl.keyfile"}};
    struct import *i = b->m->i;
    const char *key =
        import_is_among(
            name, "superuser_filter group_dn group_filter acl_topic_pattern_attribute acl_acc_attribute")
            ? name
            : NULL;
    for (size_t k = 0; k < array_len(names); k++)
        key = import_is_among(name, names[k][0]) ? names[k][1] : key;
    if (import_is_among(name, "host port url sslmode register disable_superuser max_life_time") ||
        import_is_among(name, backend_tunings) ||
        (strcmp(name, "protocol") == 0 && strcmp(l->value, "tcp") == 0) ||
        (strcmp(name, "mode") == 0 && strcmp(l->value, "cluster") != 0))
        return NULL;
    if (!key)
        return import_text(i, "Covey has nothing like %s", option_name(l));
    const char *value = import_is_among(key, "ssl.*") ? i->whole(i->ctx, l->at.file, l->value) : l->value;
    if (!value || !utf8_is_valid(bytes_str(value)))
        return import_text(i, "the file of %s is not there", option_name(l));
    import_source_set(b->record, key, value);
    return NULL;
}

static void server_take(struct backend *b)
{
    struct import *i = b->m->i;
    const char *host = backend_option(b, "host", "localhost"), *port = backend_option(b, "port", NULL);
    const char *url = backend_option(b, "url", ""), *mode = backend_option(b, "sslmode", "");
    const char *server = !port ? host : import_text(i, strchr(host, ':') ? "[%s]:%s" : "%s:%s", host, port);
    if (strstr(url, "://")) {
        server = strstr(url, "://") + strlen("://");
        server = import_keep(i, server, strcspn(server, "/"));
    }
    import_source_set(b->record, "server", server);
    if (import_is_among(url, "ldaps:*") || (*mode && !import_is_among(mode, "disable false preferred")))
        import_source_set(b->record, "ssl.enable", "true");
    if (import_is_among(mode, "require skip-verify"))
        import_source_set(b->record, "ssl.verify", "verify_none");
}

/* go-auth counts seconds, and ignores what is no number above 0. */
static void max_age_take(struct backend *b)
{
    const char *seconds = backend_option(b, "max_life_time", "");
    if (!seconds[strspn(seconds, "0123456789")] && seconds[strspn(seconds, "0")])
        import_source_set(b->record, "connection_max_age", import_text(b->m->i, "%ss", seconds));
}

static bool is_registered(const struct backend *b, const char *check)
{
    const char *list = backend_option(b, "register", check);
    for (const char *p = list; *(p += strspn(p, ", ")); p += strcspn(p, ", "))
        if (strcmp(import_keep(b->m->i, p, strcspn(p, ", ")), check) == 0)
            return true;
    return false;
}

static bool has_superusers(const struct backend *b)
{
    return is_registered(b, "superuser") && strcmp(plugin_option(b, "disable_superuser", ""), "true") != 0 &&
           strcmp(backend_option(b, "disable_superuser", ""), "true") != 0;
}

static const char *hasher_option(const struct backend *b, const char *name, const char *def)
{
    return (backend_option(b, "hasher", NULL) ? backend_option : plugin_option)(b, name, def);
}

static const char *backend_convert(struct backend *b, const char *type)
{
    const char *why = NULL;
    import_source_set(b->record, "type", type);
    import_source_set(b->record, "dialect", "go-auth");
    server_take(b);
    max_age_take(b);
    import_source_set(b->record, "database", strcmp(type, "redis") == 0 ? "1" : NULL);
    import_source_set(b->record, "hasher_salt_encoding", hasher_option(b, "hasher_salt_encoding", NULL));
    import_source_set(b->record, "wildcards_match_sys", "true");
    if (!has_superusers(b))
        import_source_set(b->record, "superusers", "false");
    for (const struct line *l = b->m->lines; !why && l < b->m->lines + b->m->lines_n; l++)
        if (backend_key(b, l))
            why = backend_line_take(b, l, backend_key(b, l));
    return why;
}

/* Where other listeners have other rights, the ACL must not reach their clients. */
static const char *backend_add(struct backend *b)
{
    struct import *i = b->m->i;
    const bool has_users = is_registered(b, "user"), has_acl = is_registered(b, "acl");
    const bool is_shared = !b->m->is_per_listener;
    const enum import_source_use use = !has_users              ? IMPORT_SOURCE_ACL
                                       : has_acl && !is_shared ? IMPORT_SOURCE_OWN_ACL
                                                               : IMPORT_SOURCE_USERS;
    if (!has_users && (!has_acl || !is_shared))
        return "it checks no users, and Covey cannot give it only the clients of some listeners";
    const char *why = import_source_check(i, b->record, use);
    if (why)
        return why;
    import_source_add(i, b->record, use);
    if (use == IMPORT_SOURCE_USERS && has_acl)
        import_source_add(i, b->record, IMPORT_SOURCE_ACL);
    return NULL;
}

static const char *database_backend_take(struct backend *b, const char *type)
{
    b->record = json_object();
    const char *why = backend_convert(b, type);
    why = why ? why : backend_add(b);
    json_decref(b->record);
    if (!why && strcmp(type, "pgsql") == 0 && !backend_option(b, "sslmode", NULL))
        import_note_add(b->m->i, b->plugin->at,
                        "without pg_sslmode, Covey does not verify the certificate of PostgreSQL; "
                        "recent versions of go-auth do; see ssl.enable in user_sources");
    return why;
}

/* ---- the backend "http" --------------------------------------------------------------------------- */

static const char *http_backend_url(const struct backend *b, const char *option)
{
    const bool has_tls = strcmp(backend_option(b, "with_tls", ""), "true") == 0;
    const char *port = backend_option(b, "port", "");
    return import_text(b->m->i, "http%s://%s%s%s%s", has_tls ? "s" : "", backend_option(b, "host", ""),
                       *port ? ":" : "", port, backend_option(b, option, ""));
}

static void http_backend_set(const struct backend *b, const char *section, const char *uri_option)
{
    struct import *i = b->m->i;
    const char *mode = backend_option(b, "response_mode", ""), *agent = backend_option(b, "user_agent", NULL);
    const long seconds = strtol(backend_option(b, "timeout", ""), NULL, 10);
    const char *timeout = import_text(i, "%s.request_timeout", section), *why;
    import_set(i, import_text(i, "%s.dialect", section), "go-auth");
    import_set(i, import_text(i, "%s.url", section), "%s", http_backend_url(b, uri_option));
    if (import_is_among(mode, "text json"))
        import_set(i, import_text(i, "%s.response_mode", section), "%s", mode);
    if (strcmp(backend_option(b, "params_mode", ""), "form") == 0)
        import_add(i, import_text(i, "%s.headers", section),
                   "Content-Type: application/x-www-form-urlencoded");
    else if (agent)
        import_add(i, import_text(i, "%s.headers", section), import_text(i, "User-Agent: %s", agent));
    if (seconds > 0 && i->fit(i->ctx, timeout, import_text(i, "%lds", seconds), false, &why))
        import_set(i, timeout, "%lds", seconds);
}

static void http_backend_acl_set(const struct backend *b)
{
    static const char key[] = "authorization.http.cache_ttl";
    struct import *i = b->m->i;
    const bool has_cache = strcmp(plugin_option(b, "cache", ""), "true") == 0;
    const char *ttl = import_text(i, "%ss", has_cache ? plugin_option(b, "acl_cache_seconds", "30") : "0"),
               *why;
    http_backend_set(b, "authorization.http", "aclcheck_uri");
    import_set(i, key, "%s", i->fit(i->ctx, key, ttl, false, &why) ? ttl : "30s");
}

static const char *http_backend_take(const struct backend *b)
{
    struct import *i = b->m->i;
    for (const struct line *l = b->m->lines; l < b->m->lines + b->m->lines_n; l++) {
        const char *key = backend_key(b, l);
        if (key &&
            (strpbrk(l->value, "${") ||
             !import_is_among(key, "host port getuser_uri superuser_uri aclcheck_uri with_tls verify_peer "
                                   "response_mode params_mode method timeout user_agent register")))
            return import_text(i, "the importer does not understand %s", option_name(l));
    }
    if (!backend_option(b, "host", NULL) || !backend_option(b, "getuser_uri", NULL) ||
        !backend_option(b, "aclcheck_uri", NULL))
        return "it needs http_host, http_getuser_uri and http_aclcheck_uri";
    if (import_is_among(backend_option(b, "method", "POST"), "GET PUT"))
        return "Covey sends a body only with POST";
    if (is_registered(b, "user"))
        http_backend_set(b, "authentication.http", "getuser_uri");
    if (is_registered(b, "user") && has_superusers(b) && *backend_option(b, "superuser_uri", ""))
        import_set(i, "authentication.http.superuser_url", "%s", http_backend_url(b, "superuser_uri"));
    if (is_registered(b, "acl"))
        http_backend_acl_set(b);
    if (strcmp(backend_option(b, "with_tls", ""), "true") == 0 &&
        strcmp(backend_option(b, "verify_peer", ""), "true") != 0)
        import_remind(i, b->plugin->at,
                      "Covey always checks the HTTP server's certificate; see ssl.cacertfile in "
                      "authentication.http and authorization.http");
    return NULL;
}

/* ---- the backend "files" -------------------------------------------------------------------------- */

/* Old versions of go-auth have these options without the prefix. */
static const struct line *files_option_take(const struct backend *b, const char *name)
{
    const struct line *l =
        mosquitto_take(b->m, b->plugin->number, import_text(b->m->i, "plugin_opt_files_%s", name));
    return l ? l : mosquitto_take(b->m, b->plugin->number, import_text(b->m->i, "plugin_opt_%s", name));
}

static const char *files_backend_take(const struct backend *b)
{
    struct go_auth_backends *to = &b->m->backends;
    const struct line *passwords = files_option_take(b, "password_path"),
                      *acl = files_option_take(b, "acl_path");
    if (passwords && !is_registered(b, "user"))
        return "it has a password file, but checks no users";
    to->passwords = passwords;
    to->acl = is_registered(b, "acl") ? acl : NULL;
    to->allows_all = !acl && is_registered(b, "acl") && !strchr(plugin_option(b, "backends", ""), ',');
    to->hasher = hasher_option(b, "hasher", "pbkdf2");
    to->is_salt_text = strcmp(hasher_option(b, "hasher_salt_encoding", ""), "utf-8") == 0;
    return NULL;
}

/* ---- all backends --------------------------------------------------------------------------------- */

static const char *backend_take(struct mosquitto *m, const struct line *plugin, const char *name)
{
    const bool is_postgres = strcmp(name, "postgres") == 0;
    if (!is_postgres && !import_is_among(name, "mysql redis ldap http files"))
        return "the importer converts postgres, mysql, redis, ldap, http and files";
    struct backend b = {m, plugin, is_postgres ? "pg" : name, NULL};
    const char *why = strcmp(name, "http") == 0    ? http_backend_take(&b)
                      : strcmp(name, "files") == 0 ? files_backend_take(&b)
                                                   : database_backend_take(&b, is_postgres ? "pgsql" : name);
    bool asks_superusers = strcmp(name, "redis") == 0;
    if (why)
        return why;
    for (struct line *l = m->lines; l < m->lines + m->lines_n; l++) {
        const char *key = backend_key(&b, l);
        l->is_done |= key && !import_is_among(key, backend_tunings);
        asks_superusers |= key && import_is_among(key, "super*");
    }
    asks_superusers &= has_superusers(&b);
    if (asks_superusers && !is_registered(&b, "user"))
        import_break(m->i, plugin->at,
                     "the superusers of the backend %s are ordinary clients, since it checks no passwords; "
                     "give them their rights in acl.conf",
                     name);
    m->backends.has_superusers |= asks_superusers;
    return NULL;
}

const char *mosquitto_go_auth_methods(const struct mosquitto *m)
{
    const char *all = import_text(m->i, "%s%s%s", m->backends.passwords ? ", password_file" : "",
                                  m->i->has_other_logins ? ", user_sources" : "",
                                  import_get(m->i, "authentication.http.url") ? ", http" : "");
    return all + strspn(all, ", ");
}

static const char *options_fault(struct mosquitto *m, const struct line *plugin)
{
    for (const struct line *l = m->lines; l < m->lines + m->lines_n; l++) {
        if (l->owner != plugin->number || import_is_among(option_name(l), "backends disable_superuser") ||
            import_is_among(option_name(l), go_auth_tunings) ||
            import_is_among(option_name(l), backend_prefixes))
            continue;
        if (!import_is_among(option_name(l), "check_prefix use_clientid_as_username") ||
            strcmp(l->value, "true") == 0)
            return import_text(m->i, "Covey has nothing like %s", option_name(l));
    }
    return NULL;
}

const char *mosquitto_go_auth(struct mosquitto *m, const struct line *plugin)
{
    const struct line *list = mosquitto_find(m, plugin->number, "plugin_opt_backends");
    const char *why = list ? options_fault(m, plugin) : "it has no backends";
    if (m->go_auth)
        return m->go_auth == plugin ? NULL : "Covey has one list of user sources for all listeners";
    if (why)
        return why;
    for (const char *p = list->value; *(p += strspn(p, ", ")); p += strcspn(p, ", ")) {
        const char *name = import_keep(m->i, p, strcspn(p, ", "));
        if ((why = backend_take(m, plugin, name)))
            import_break(m->i, list->at, "the backend %s of go-auth is left out; %s", name, why);
        else
            m->go_auth = plugin;
    }
    if (!m->go_auth)
        return "none of its backends is carried over";
    if (strchr(list->value, ','))
        import_remind(m->i, list->at,
                      "go-auth asked all backends; in Covey, the first one that has a user decides about its "
                      "password, and whether it is a superuser");
    for (struct line *l = m->lines; l < m->lines + m->lines_n; l++) {
        if (l->is_done || l->owner != plugin->number)
            continue;
        l->is_done = true;
        if (!import_is_among(option_name(l), "backends disable_superuser hasher_salt_encoding"))
            import_leave_out(m->i, l->at, "an option of go-auth",
                             "it tunes the plugin, or belongs to a backend that is left out");
    }
    return NULL;
}
