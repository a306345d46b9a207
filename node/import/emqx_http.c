/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "proto/base/buffer.h"
#include "proto/base/check.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

/* The HTTP authenticator of EMQX 5 as authentication.http, and its HTTP source as authorization.http. Each is
 * carried over only if the server gets the same question as before. */

/* Keys that tune the connections, and change neither question nor answer. */
static const char tunings[] =
    "connect_timeout enable_pipelining max_inactive max_retries pool_type retry_interval "
    "request.* ssl.* precondition";

static const struct use {
    const char *section, *kind_keys, *placeholders, *tuning;
} uses[] = {
    [EMQX_HTTP_AUTHN] = {"authentication.http", "mechanism backend", "${password}*",
                         "the tuning of the HTTP authenticator"},
    [EMQX_HTTP_AUTHZ] = {"authorization.http", "type",
                         "${topic}* ${action}* ${qos}* ${retain}* ${access}* ${mountpoint}* ${client_attrs.*",
                         "the tuning of the authorization server"},
};

static const char *key_of(struct emqx *e, const struct use *use, const char *name)
{
    return import_text(e->i, "%s.%s", use->section, name);
}

/* EMQX sends a placeholder that an authorization server cannot have, such as ${password}, as text. */
static bool is_sent_as_text(const struct use *use, const char *p)
{
    return use == &uses[EMQX_HTTP_AUTHZ] && import_is_among(p, "${*") &&
           p[2 + strspn(p + 2, "abcdefghijklmnopqrstuvwxyz_")] == '}' &&
           !import_is_among(p, use->placeholders) &&
           !import_is_among(p, "${}* ${username}* ${clientid}* ${peer* ${cert_* ${client_attrs}* "
                               "${proto_name}* ${zone}* ${listener}*");
}

/* Can Covey fill all placeholders of a text as EMQX did? */
static bool are_placeholders_known(const struct emqx *e, const struct use *use, const char *text,
                                   bool is_body)
{
    for (const char *p = text; (p = strstr(p, "${")); p++)
        if (!import_is_among(p, "${username}* ${peerhost}* ${cert_common_name}*") &&
            !import_is_among(p, use->placeholders) && !(is_body && is_sent_as_text(use, p)) &&
            !(import_is_among(p, "${clientid}*") && !e->has_other_ids))
            return false;
    return emqx_attrs_are_known(e, text);
}

/* EMQX's own headers for the connection; Covey's client has others. */
static bool is_of_connection(const char *header)
{
    return strcasecmp(header, "connection") == 0 || strcasecmp(header, "keep-alive") == 0;
}

/* NULL, or why Covey cannot ask the same question. */
static const char *item_check(struct emqx *e, const struct use *use, const struct hocon_item *item,
                              const char *name)
{
    if (item->is_unsure || !are_placeholders_known(e, use, item->value, import_is_among(name, "body.*")))
        return import_text(e->i, "Covey cannot fill a placeholder of %s", name);
    if (import_is_among(name, "headers.*") && !is_of_connection(name + strlen("headers.")) &&
        (strstr(item->value, "${") || import_has_control(bytes_str(item->value))))
        return import_text(e->i, "%s has a placeholder or a control character", name);
    if (import_is_among(name, "ssl.certfile ssl.keyfile") && *item->value)
        return "Covey shows the server no certificate";
    if (strcmp(name, "ssl.cacertfile") == 0 && *item->value &&
        !e->i->whole(e->i->ctx, item->at.file, emqx_file_of(e, item)))
        return "its ssl.cacertfile is not there";
    if (strcmp(name, "method") == 0 && !import_is_among(item->value, "get post"))
        return "its method is neither get nor post";
    if (!import_is_among(name, use->kind_keys) &&
        !import_is_among(name, "enable enabled url method body body.* headers.* pool_size "
                               "request_timeout") &&
        !import_is_among(name, tunings))
        return import_text(e->i, "the importer does not understand %s", name);
    return NULL;
}

static const char *all_check(struct emqx *e, const struct use *use, const char *under)
{
    const struct hocon_item *url = hocon_find(&e->conf, under, "url");
    const char *why = url && import_is_among(url->value, "http://* https://*") ? NULL : "it has no URL";
    for (const struct hocon_item *item = e->conf.v; !why && item < e->conf.v + e->conf.n; item++)
        if (hocon_is_within(item->path, under) && item->path[strlen(under)])
            why = item_check(e, use, item, item->path + strlen(under) + 1);
    return why;
}

/* Percent-encoded, but for the placeholders. */
static const char *form_text(struct import *i, const struct use *use, const char *text)
{
    const char *out = "";
    for (size_t n; *text; text += n) {
        bool is_placeholder =
            import_is_among(text, "${*") && strchr(text, '}') && !is_sent_as_text(use, text);
        n = is_placeholder ? strcspn(text, "}") + 1 : 1;
        if (is_placeholder || isalnum((uint8_t)*text) || strchr("-_.", *text))
            out = import_text(i, "%s%.*s", out, (int)n, text);
        else
            out = import_text(i, "%s%%%02X", out, (uint8_t)*text);
    }
    return out;
}

/* Escapes the $ of what is to be sent as text, so that Covey takes it for no placeholder. */
static const char *json_body_text(struct import *i, const struct use *use, const char *json)
{
    struct buffer out = {0};
    for (const char *p = json; *p; p++)
        buffer_put(&out, is_sent_as_text(use, p) ? bytes_str("\\u0024") : bytes_of(p, 1));
    const char *kept = import_keep(i, out.p, out.n);
    buffer_fini(&out);
    return kept;
}

/* NULL: the body is no map, or has a map in it where only texts can stand. */
static const char *body_make(struct emqx *e, const struct use *use, const char *under, bool is_get,
                             bool is_form)
{
    const char *path = import_text(e->i, "%s.body", under), *out = "";
    if (hocon_find(&e->conf, "", path))
        return NULL;
    for (const char *const *member = hocon_members(&e->conf, path); (is_get || is_form) && *member;
         member++) {
        const struct hocon_item *item = hocon_find(&e->conf, "", *member);
        if (!item || item->is_list)
            return NULL;
        out = import_text(e->i, "%s%s%s=%s", out, *out ? "&" : "",
                          form_text(e->i, use, strrchr(*member, '.') + 1), form_text(e->i, use, item->value));
    }
    if (is_get ? strstr(out, "%24%7B") != NULL
               : is_form) /* a query that is made of JSON would lose the escape */
        return out;
    json_t *body = hocon_json(&e->conf, path);
    char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
    out = json_body_text(e->i, use, text ? text : "{}");
    free(text);
    json_decref(body);
    return out;
}

static bool is_form(struct emqx *e, const char *const *headers)
{
    for (; *headers; headers++) {
        const struct hocon_item *item = hocon_find(&e->conf, "", *headers);
        if (item && strcasecmp(strrchr(*headers, '.') + 1, "content-type") == 0)
            return strstr(item->value, "x-www-form-urlencoded") != NULL;
    }
    return false;
}

static void keys_take(struct emqx *e, const struct use *use, const char *under, const char *const *headers)
{
    static const char *const names[] = {"method", "request_timeout", "pool_size"};
    const struct hocon_item *ca = hocon_find(&e->conf, under, "ssl.cacertfile");
    const struct hocon_item *url = hocon_take(&e->conf, under, "url");
    import_set(e->i, key_of(e, use, "url"), "%s", url->value);
    for (size_t k = 0; k < array_len(names); k++) {
        const struct hocon_item *item = hocon_take(&e->conf, under, names[k]);
        const char *why = NULL;
        if (item && !emqx_value_set(e, item, key_of(e, use, names[k]), &why))
            import_note_add(e->i, item->at, "%s is left out; %s", item->name,
                            why ? why : "there is no such key");
    }
    for (; *headers; headers++) {
        const char *name = strrchr(*headers, '.') + 1;
        const char *value = is_of_connection(name) ? NULL : hocon_take_value(&e->conf, "", *headers, NULL);
        if (value)
            import_add(e->i, key_of(e, use, "headers"), import_text(e->i, "%s: %s", name, value));
    }
    if (ca && *ca->value)
        import_set(e->i, key_of(e, use, "ssl.cacertfile"), "%s",
                   e->i->whole(e->i->ctx, ca->at.file,
                               emqx_file_of(e, hocon_take(&e->conf, under, "ssl.cacertfile"))));
    if (import_is_among(url->value, "https:*"))
        import_remind(e->i, url->at, "Covey always checks this server's certificate; see %s.ssl.cacertfile",
                      use->section);
}

const char *emqx_http_take(struct emqx *e, enum emqx_http which, const char *under)
{
    const struct use *use = &uses[which];
    const char *const *headers = hocon_members(&e->conf, import_text(e->i, "%s.headers", under));
    const struct hocon_item *method = hocon_find(&e->conf, under, "method");
    hocon_each (item, &e->conf, import_text(e->i, "%s.body", under))
        if (which == EMQX_HTTP_AUTHZ && strcmp(item->value, "${proto_name}") == 0)
            item->value = "mqtt";
    const char *why = all_check(e, use, under);
    if (why)
        return why;
    const char *body =
        body_make(e, use, under, method && strcmp(method->value, "get") == 0, is_form(e, headers));
    if (!body)
        return "its body is no map of texts";
    keys_take(e, use, under, headers);
    import_set(e->i, key_of(e, use, "body"), "%s", body);
    if (strstr(body, "${access}") || strstr(import_get(e->i, key_of(e, use, "url")), "${access}"))
        import_set(e->i, key_of(e, use, "dialect"), "emqx5");
    hocon_take_all(&e->conf, import_text(e->i, "%s.body", under));
    hocon_take(&e->conf, under, "mechanism");
    hocon_take(&e->conf, under, "backend");
    hocon_leave_out(&e->conf, under, use->tuning, "Covey needs none; nothing to do");
    return NULL;
}
