/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "node/import/sources.h"
#include "proto/base/check.h"
#include "proto/topic/utf8.h"

/* The databases of EMQX as user sources: authenticators and sources of authorization of version 5, and
 * plugins of version 4. One is carried over only if the importer understands all of its keys. */

/* Keys that tune the connections, and change neither query nor answer. */
static const char source_tunings[] = "pool pool_size auto_reconnect query_timeout request_timeout "
                                     "connect_timeout encoding disable_prepared_statements "
                                     "ssl.versions ssl.tls_versions ssl.ciphers ssl.depth ssl.reuse_sessions "
                                     "ssl.secure_renegotiate ssl.log_level "
                                     "ssl.hibernate_after ssl.server_name_indication ssl.partial_chain "
                                     "ssl.middlebox_comp_mode ssl.user_lookup_fun "
                                     "password_hash_algorithm.salt_rounds precondition";

/* Keys with the same name and meaning. */
static const char same_keys[] = "server database username password password_hash password_hash_algorithm.* "
                                "base_dn filter password_attribute "
                                "is_superuser_attribute publish_attribute subscribe_attribute all_attribute "
                                "acl_rule_attribute ssl.verify";

struct conversion {
    struct emqx *e;
    const char *under;
    const char *query_key; /* Covey's name for "query" and "cmd" */
    json_t *record;
    bool has_tls;
};

static const char *key_renamed(const struct conversion *c, const char *name)
{
    static const char *const names[][2] = {{"auth_query auth_cmd", "user_query"},
                                           {"super_query super_cmd", "superuser_query"},
                                           {"acl_query acl_cmd", "acl_query"},
                                           {"method.type", "method"},
                                           {"method.password_attribute", "password_attribute"},
                                           {"method.is_superuser_attribute", "is_superuser_attribute"}};
    for (size_t k = 0; k < array_len(names); k++)
        if (import_is_among(name, names[k][0]))
            return names[k][1];
    return import_is_among(name, "query cmd") ? c->query_key : import_is_among(name, same_keys) ? name : NULL;
}

static const char *tls_file_take(struct conversion *c, const struct hocon_item *item, const char *name)
{
    struct import *i = c->e->i;
    const char *whole = i->whole(i->ctx, item->at.file, emqx_file_of(c->e, item));
    if (!whole || !utf8_is_valid(bytes_str(whole)))
        return import_text(i, "its %s is not there", name);
    import_source_set(c->record, name, whole);
    return NULL;
}

/* NULL, or why the source is left out. */
static const char *source_item_take(struct conversion *c, const struct hocon_item *item, const char *name)
{
    struct import *i = c->e->i;
    const char *key = key_renamed(c, name);
    if (item->is_unsure || import_is_among(item->value, "file://*"))
        return import_text(i, "its %s refers to a variable, a file or another setting%s", name,
                           item->is_unsure && i->service.name ? "; import the output of docker compose config"
                                                              : "");
    if (import_is_among(name, "redis_type type") && import_is_among(item->value, "sentinel cluster"))
        return "Covey speaks to a single Redis only";
    if (import_is_among(name, source_tunings) ||
        import_is_among(name, "mechanism backend type redis_type enable enabled ssl ssl.enable") ||
        (strcmp(name, "method.bind_password") == 0 && strcmp(item->value, "${password}") == 0) ||
        (import_is_among(name, "ssl.*") && !c->has_tls) ||
        (!*item->value && (key || import_is_among(name, "ssl.*"))))
        return NULL;
    if (import_is_among(name, "ssl.cacertfile ssl.certfile ssl.keyfile"))
        return tls_file_take(c, item, name);
    if (!key || item->is_list)
        return import_text(i, "the importer does not understand %s", name);
    const bool is_port = strcmp(key, "server") == 0 && !item->value[strspn(item->value, "0123456789")];
    import_source_set(c->record, key, is_port ? import_text(i, "127.0.0.1:%s", item->value) : item->value);
    return NULL;
}

/* EMQX does not verify a server unless it is told to. */
static const char *source_convert(struct conversion *c)
{
    const struct hocon *h = &c->e->conf;
    const char *why = NULL;
    c->has_tls =
        emqx_is_on(hocon_find(h, c->under, "ssl.enable")) || emqx_is_on(hocon_find(h, c->under, "ssl"));
    import_source_set(c->record, "ssl.enable", c->has_tls ? "true" : NULL);
    import_source_set(c->record, "ssl.verify", c->has_tls ? "verify_none" : NULL);
    for (const struct hocon_item *item = h->v; !why && item < h->v + h->n; item++)
        if (hocon_is_within(item->path, c->under) && item->path[strlen(c->under)])
            why = source_item_take(c, item, item->path + strlen(c->under) + 1);
    return why;
}

/* A query or a topic may have the client id, which proves nothing where the client chooses it. */
static const char *source_fault(const struct conversion *c, enum import_source_use use)
{
    const char *name;
    json_t *value;
    bool has_id = use == IMPORT_SOURCE_ACL;
    json_object_foreach (c->record, name, value)
        has_id |= json_is_string(value) &&
                  (strstr(json_string_value(value), "${clientid}") || strstr(json_string_value(value), "%c"));
    if (has_id && c->e->has_other_ids)
        return "EMQX gave clients their ids, and here they choose them";
    json_object_foreach (c->record, name, value)
        if (json_is_string(value) && !emqx_attrs_are_known(c->e, json_string_value(value)))
            return "it has an unknown placeholder: a client attribute that is left out or renamed";
    return import_source_check(c->e->i, c->record, use);
}

static void source_items_done(const struct conversion *c)
{
    struct hocon *h = &c->e->conf;
    for (struct hocon_item *item = h->v; item < h->v + h->n; item++) {
        if (item->is_done || !hocon_is_within(item->path, c->under) || !item->path[strlen(c->under)])
            continue;
        const char *name = item->path + strlen(c->under) + 1;
        item->is_done = true;
        if (import_is_among(name, source_tunings) || (import_is_among(name, "ssl ssl.*") && !c->has_tls))
            import_leave_out(h->i, item->at, "the tuning of a database", "Covey needs none; nothing to do");
    }
}

/* ---- version 5 ------------------------------------------------------------------------------------ */

bool emqx_is_database(const char *name)
{
    return import_is_among(name, "postgresql mysql redis ldap");
}

/* After a bind, EMQX up to 5.9 makes nobody a superuser. Only later versions have a key for the attribute. */
static const struct hocon_item *bind_without_superusers(const struct conversion *c)
{
    const struct hocon_item *method = hocon_find(&c->e->conf, c->under, "method.type");
    const bool names_attribute = hocon_find(&c->e->conf, c->under, "method.is_superuser_attribute") != NULL;
    return method && strcmp(method->value, "bind") == 0 && !names_attribute ? method : NULL;
}

const char *emqx_source_take(struct emqx *e, enum emqx_source use, const char *database, const char *under)
{
    const enum import_source_use ours = use == EMQX_SOURCE_USERS ? IMPORT_SOURCE_USERS : IMPORT_SOURCE_ACL;
    struct conversion c = {e, under, use == EMQX_SOURCE_USERS ? "user_query" : "acl_query", json_object(),
                           false};
    const struct hocon_item *condition = hocon_find(&e->conf, under, "precondition");
    import_source_set(c.record, "type", strcmp(database, "postgresql") == 0 ? "pgsql" : database);
    import_source_set(c.record, "method",
                      strcmp(database, "ldap") == 0 && use == EMQX_SOURCE_USERS ? "hash" : NULL);
    import_source_set(c.record, "username", strcmp(database, "mysql") == 0 ? "root" : NULL);
    import_source_set(c.record, "acl_after_file", use == EMQX_SOURCE_ACL_AFTER_FILE ? "true" : NULL);
    const struct hocon_item *plain_bind = bind_without_superusers(&c);
    import_source_set(c.record, "superusers", plain_bind ? "false" : NULL);
    const char *why = condition && *condition->value ? "Covey has no precondition" : source_convert(&c);
    why = why ? why : source_fault(&c, ours);
    if (!why) {
        import_source_add(e->i, c.record, ours);
        source_items_done(&c);
    }
    if (!why && plain_bind)
        import_note_add(e->i, plain_bind->at,
                        "an LDAP bind makes nobody a superuser, as in EMQX up to 5.9; to obey isSuperuser, "
                        "set superusers to true in user_sources");
    json_decref(c.record);
    return why;
}

/* ---- version 4 ------------------------------------------------------------------------------------ */

/* Variables change the plugin's file that the image is shipped with. */
static void shipped_keys_set(json_t *record, const char *type)
{
    static const char *const keys[][3] = {
        {"mysql pgsql redis", "server", "127.0.0.1"},
        {"mysql pgsql", "database", "mqtt"},
        {"pgsql", "username", "root"},
        {"mysql pgsql", "user_query", "select password from mqtt_user where username = '%u' limit 1"},
        {"mysql pgsql", "superuser_query",
         "select is_superuser from mqtt_user where username = '%u' limit 1"},
        {"mysql pgsql", "acl_query",
         "select allow, ipaddr, username, clientid, access, topic from mqtt_acl where ipaddr = '%a' or "
         "username = '%u' "
         "or username = '$all' or clientid = '%c'"},
        {"redis", "password_hash", "plain"},
        {"redis", "user_query", "HMGET mqtt_user:%u password"},
        {"redis", "superuser_query", "HGET mqtt_user:%u is_superuser"},
        {"redis", "acl_query", "HGETALL mqtt_acl:%u"},
    };
    for (size_t k = 0; k < array_len(keys); k++)
        if (import_is_among(type, keys[k][0]))
            import_source_set(record, keys[k][1], keys[k][2]);
}

static void shared_acl_add(const struct conversion *c)
{
    struct import *i = c->e->i;
    import_source_add(i, c->record, IMPORT_SOURCE_ACL);
    for (const struct import_listener *l = i->listeners; l < i->listeners + i->listeners_n; l++)
        if (emqx_skips_acl(c->e, l))
            import_break(i, l->place,
                         "the listener %s had no ACL, and now the rows of the database apply there; add rows "
                         "for its clients",
                         l->id);
}

/* The reason for leaving a source out names the setting, by EMQX's name or by Covey's path. */
static void fault_locate(const struct conversion *c, const char *why, struct import_place *at)
{
    hocon_each (item, &c->e->conf, c->under) {
        const char *name = item->path + strlen(c->under), *key = *name ? key_renamed(c, ++name) : NULL;
        if (strstr(why, import_text(c->e->i, "its %s ", name)) ||
            (key && strstr(why, import_text(c->e->i, ".%s: ", key))))
            *at = item->at;
    }
}

const char *emqx_plugin_source_take(struct emqx *e, const char *type, enum emqx_source acl,
                                    struct import_place *at)
{
    struct conversion c = {.e = e, .under = import_text(e->i, "auth.%s", type), .record = json_object()};
    const char *file = import_text(e->i, "etc/plugins/emqx_auth_%s.conf", type), *why = NULL;
    import_source_set(c.record, "type", type);
    import_source_set(c.record, "dialect", "emqx4");
    import_source_set(c.record, "acl_skips_dollar_users", "true");
    import_source_set(c.record, "acl_after_file", acl == EMQX_SOURCE_ACL_AFTER_FILE ? "true" : NULL);
    import_source_set(c.record, "wildcards_match_sys", strcmp(type, "redis") != 0 ? "true" : NULL);
    if (!emqx_is_in_a_file(e, c.under)) {
        shipped_keys_set(c.record, type);
        why = emqx_may_have_own(e, file) ? emqx_ask_for(e, file) : NULL;
    }
    why = why ? why : source_convert(&c);
    const bool has_users = json_object_get(c.record, "user_query"),
               has_acl = json_object_get(c.record, "acl_query");
    if (!why && (has_users || !has_acl))
        why = source_fault(&c, IMPORT_SOURCE_USERS);
    if (!why && has_acl)
        why = source_fault(&c, IMPORT_SOURCE_ACL);
    const bool is_own = has_users && has_acl && acl == EMQX_SOURCE_OWN_ACL;
    if (!why && has_users)
        import_source_add(e->i, c.record, is_own ? IMPORT_SOURCE_OWN_ACL : IMPORT_SOURCE_USERS);
    if (!why && has_acl && !is_own)
        shared_acl_add(&c);
    if (!why) {
        e->plugin_logins = has_users ? ", user_sources" : e->plugin_logins;
        e->plugin_acl = has_acl ? hocon_first(&e->conf, c.under)->at : e->plugin_acl;
        source_items_done(&c);
    } else {
        fault_locate(&c, why, at);
    }
    json_decref(c.record);
    return why;
}
