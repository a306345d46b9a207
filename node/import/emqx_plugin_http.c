/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "proto/base/check.h"

#include <strings.h>

/* The HTTP plugin of EMQX 4 as authentication.http and authorization.http, in the dialect emqx4. It is
 * carried over only if the server gets the same questions as before. */

enum plugin_request_kind { PLUGIN_LOGIN, PLUGIN_SUPERUSER, PLUGIN_ACL, PLUGIN_REQUESTS };

static const char *const request_paths[PLUGIN_REQUESTS] = {"auth.http.auth_req", "auth.http.super_req",
                                                           "auth.http.acl_req"};
static const char plugin_tunings[] = "timeout connect_timeout pool_size enable_pipelining request.*";

struct plugin_request {
    const char *url; /* NULL: the plugin does not make it */
    const char *method;
    const char *body; /* NULL: that of the dialect */
    bool is_json;
};

/* NULL: Covey cannot fill this variable. A value without one stands as it is. */
static const char *variable_convert(const struct emqx *e, enum plugin_request_kind kind, const char *value)
{
    static const char *const names[][3] = {
        {"%u", "${username}", "012"},         {"%c", "${clientid}", "012"}, {"%a", "${peerhost}", "012"},
        {"%C", "${cert_common_name}", "012"}, {"%P", "${password}", "01"},  {"%t", "${topic}", "2"},
        {"%m", "${mountpoint}", "2"},         {"%A", "${access}", "2"},     {"%r", "mqtt", "012"}};
    if (strcmp(value, "%c") == 0 && e->has_other_ids)
        return NULL;
    for (size_t k = 0; k < array_len(names); k++)
        if (strcmp(value, names[k][0]) == 0 && strchr(names[k][2], '0' + (int)kind))
            return names[k][1];
    return strpbrk(value, "%$&=+\"\\ ") || import_has_control(bytes_str(value)) ? NULL : value;
}

/* "clientid=%c,username=%u" as a form or as JSON. NULL: it is not understood. */
static const char *params_convert(struct emqx *e, enum plugin_request_kind kind, const char *params,
                                  bool is_json)
{
    const char *out = "";
    for (const char *p = params; *(p += strspn(p, ", ")); p += strcspn(p, ", ")) {
        char *name = import_keep(e->i, p, strcspn(p, ", ")), *value = strchr(name, '=');
        if (!value)
            return NULL;
        *value++ = 0;
        const char *filled = variable_convert(e, kind, value);
        if (!filled || variable_convert(e, kind, name) != name)
            return NULL;
        out = is_json ? import_text(e->i, "%s%s\"%s\":\"%s\"", out, *out ? "," : "", name, filled)
                      : import_text(e->i, "%s%s%s=%s", out, *out ? "&" : "", name, filled);
    }
    return is_json ? import_text(e->i, "{%s}", out) : out;
}

/* NULL, or why the plugin is left out, as with the next one. */
static const char *plugin_request_read(struct emqx *e, enum plugin_request_kind kind,
                                       struct plugin_request *out)
{
    const char *params = NULL;
    *out = (struct plugin_request){.method = "post"};
    hocon_each (item, &e->conf, request_paths[kind]) {
        const char *name = item->path + strlen(request_paths[kind]);
        if (!*name || strcmp(name, ".url") == 0)
            out->url = *item->value ? item->value : NULL;
        else if (strcmp(name, ".method") == 0 && import_is_among(item->value, "get post"))
            out->method = item->value;
        else if (strcmp(name, ".params") == 0)
            params = item->value;
        else if (strcmp(name, ".content_type") == 0 || !strcasecmp(name, ".headers.content_type") ||
                 !strcasecmp(name, ".headers.content-type"))
            out->is_json = strstr(item->value, "json") != NULL;
        else
            return import_text(e->i, "the importer does not understand %s", item->name);
    }
    if (out->url && (!import_is_among(out->url, "http://* https://*") || strpbrk(out->url, "%$")))
        return import_text(e->i, "the importer does not understand the URL of %s", request_paths[kind]);
    out->is_json &= strcmp(out->method, "post") == 0;
    if (params && !(out->body = params_convert(e, kind, params, out->is_json)))
        return import_text(e->i, "Covey cannot fill %s.params", request_paths[kind]);
    return NULL;
}

static const char *plugin_read(struct emqx *e, struct plugin_request r[PLUGIN_REQUESTS])
{
    const char *why = NULL;
    if (!emqx_is_in_a_file(e, "auth.http") && emqx_may_have_own(e, "etc/plugins/emqx_auth_http.conf"))
        return emqx_ask_for(e, "etc/plugins/emqx_auth_http.conf");
    bool has_tls = false; /* without it, the plugin ignores the keys below ssl */
    hocon_each (item, &e->conf, "auth.http")
        has_tls |= strncasecmp(item->value, "https:", strlen("https:")) == 0;
    hocon_each (item, &e->conf, "auth.http") {
        const char *name = item->path + strlen("auth.http") + (item->path[strlen("auth.http")] != 0);
        if (!has_tls && import_is_among(name, "ssl.*"))
            continue;
        if (item->is_unsure || item->is_list ||
            (!import_is_among(name, "auth_req* super_req* acl_req*") &&
             !import_is_among(name, plugin_tunings)))
            return import_text(e->i, "the importer does not understand %s", item->name);
    }
    for (enum plugin_request_kind kind = PLUGIN_LOGIN; !why && kind < PLUGIN_REQUESTS; kind++)
        why = plugin_request_read(e, kind, &r[kind]);
    const struct plugin_request *login = &r[PLUGIN_LOGIN], *superuser = &r[PLUGIN_SUPERUSER];
    if (!why && !login->url)
        return "it has no auth_req";
    if (!why && superuser->url &&
        (strcmp(superuser->method, login->method) != 0 || superuser->is_json != login->is_json))
        return "Covey asks for a superuser with the method and encoding of the login";
    return why;
}

static void plugin_request_set(struct import *i, const char *section, const struct plugin_request *r)
{
    import_set(i, import_text(i, "%s.dialect", section), "emqx4");
    import_set(i, import_text(i, "%s.url", section), "%s", r->url);
    import_set(i, import_text(i, "%s.method", section), "%s", r->method);
    if (r->body)
        import_set(i, import_text(i, "%s.body", section), "%s", r->body);
    if (r->is_json)
        import_add(i, import_text(i, "%s.headers", section), "Content-Type: application/json");
}

const char *emqx_plugin_http_take(struct emqx *e)
{
    struct plugin_request r[PLUGIN_REQUESTS] = {0};
    const char *why = plugin_read(e, r);
    if (why)
        return why;
    plugin_request_set(e->i, "authentication.http", &r[PLUGIN_LOGIN]);
    if (r[PLUGIN_SUPERUSER].url)
        import_set(e->i, "authentication.http.superuser_url", "%s", r[PLUGIN_SUPERUSER].url);
    if (r[PLUGIN_SUPERUSER].url && r[PLUGIN_SUPERUSER].body)
        import_set(e->i, "authentication.http.superuser_body", "%s", r[PLUGIN_SUPERUSER].body);
    if (r[PLUGIN_ACL].url) {
        plugin_request_set(e->i, "authorization.http", &r[PLUGIN_ACL]);
        e->server_acl = hocon_first(&e->conf, request_paths[PLUGIN_ACL])->at;
    }
    for (enum plugin_request_kind kind = PLUGIN_LOGIN; kind < PLUGIN_REQUESTS; kind++)
        hocon_take_all(&e->conf, request_paths[kind]);
    hocon_leave_out(&e->conf, "auth.http", "the tuning of the HTTP plugin",
                    "Covey needs none; nothing to do");
    e->plugin_logins = ", http";
    e->i->has_other_logins = true;
    return NULL;
}
