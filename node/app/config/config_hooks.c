/* SPDX-License-Identifier: Apache-2.0 */
/* The sections authentication.http and authorization.http: the defaults of dialects, and the checks. */

#include "node/app/config/config_build.h"
#include "node/io/access/hook_server.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct hook_section {
    struct config_build *build;
    const char *path;
    enum hook_use use;
    struct config_hook *hook;
};

static struct hook_section hook_section_of(struct config_build *b, enum hook_use use)
{
    return use == HOOK_AUTHN
               ? (struct hook_section){b, "authentication.http", use, &b->conf->auth.http}
               : (struct hook_section){b, "authorization.http", use, &b->conf->authorization.http};
}

static const struct config_item *hook_item(const struct hook_section *s, const char *key)
{
    return config_build_item(s->build, config_arena_printf(s->build->report->arena, "%s.%s", s->path, key));
}

static enum hook_encoding encoding_of(const struct config_hook *h, const char *body)
{
    return hook_server_encoding(&(struct hook_server_conf){
        .body = body, .headers = h->headers.v, .headers_n = h->headers.n, .dialect = h->dialect});
}

/* ---- defaults ------------------------------------------------------------------------------------- */

static const char *dialect_body(const struct config_hook *h, enum hook_request request, const char *beside)
{
    return hook_dialect_body(h->dialect, request,
                             h->method == HTTP_METHOD_GET ? HOOK_URL : encoding_of(h, beside));
}

static void hook_resolve(struct hook_section s)
{
    struct config_hook *h = s.hook;
    if (!hook_dialect_is_by_status(h->dialect))
        return;
    if (hook_item(&s, "body")->origin == CONFIG_FROM_DEFAULT)
        h->body = dialect_body(h, s.use == HOOK_AUTHN ? REQUEST_LOGIN : REQUEST_ACL, "");
    if (s.use == HOOK_AUTHN && *h->superuser_url && !*h->superuser_body)
        h->superuser_body = dialect_body(h, REQUEST_SUPERUSER, h->body);
}

void config_hooks_resolve(struct config_build *b)
{
    hook_resolve(hook_section_of(b, HOOK_AUTHN));
    hook_resolve(hook_section_of(b, HOOK_AUTHZ));
}

/* ---- checks --------------------------------------------------------------------------------------- */

/* fault NULL: there is none. */
static void hook_error(const struct hook_section *s, const char *key, const char *fault)
{
    if (fault)
        config_build_note(s->build, CONFIG_ERROR, hook_item(s, key), fault);
}

/* Without a header that says otherwise it is sent as JSON, and a server that gets something else denies all.
 */
static bool body_is_odd(const struct config_hook *h, const char *body)
{
    for (size_t i = 0; i < h->headers.n; i++)
        if (strncasecmp(h->headers.v[i], "content-type:", 13) == 0 && !strcasestr(h->headers.v[i], "json"))
            return false;
    return *h->url && h->method == HTTP_METHOD_POST && *body && encoding_of(h, h->body) == HOOK_JSON &&
           !hook_body_is_json(body);
}

static void body_check(const struct hook_section *s, const char *key, const char *body)
{
    const struct config_hook *h = s->hook;
    const char *fault = hook_template_judge(body, s->use);
    hook_error(s, key, fault);
    if (!fault && body_is_odd(h, body))
        config_build_note(s->build, CONFIG_WARNING, hook_item(s, key),
                          "is no JSON, and is sent as such; for a form, set the header Content-Type: "
                          "application/x-www-form-urlencoded");
    char *query = h->method == HTTP_METHOD_GET ? hook_query_of_body(body) : NULL;
    if (h->method == HTTP_METHOD_GET && !query)
        hook_error(s, key, "must have texts and numbers only, since with method get it is part of the URL");
    free(query);
}

static void dialect_check(const struct hook_section *s)
{
    const struct config_hook *h = s->hook;
    bool is_by_status = hook_dialect_is_by_status(h->dialect);
    if (h->response_mode != RESPONSE_STATUS && h->dialect != HOOK_DIALECT_GO_AUTH)
        hook_error(s, "response_mode", "needs the dialect go-auth");
    if (h->dialect == HOOK_DIALECT_NONE && (strstr(h->url, "${access}") || strstr(h->body, "${access}")))
        hook_error(s, "dialect", "must be emqx4 or go-auth, or else emqx5, since the request has ${access}");
    if (s->use != HOOK_AUTHN || !*h->superuser_url)
        return;
    hook_error(s, "superuser_url",
               !is_by_status ? "needs the dialect emqx4 or go-auth"
               : !*h->url    ? "needs authentication.http.url"
                             : hook_url_judge(h->superuser_url, s->use));
    body_check(s, "superuser_body", h->superuser_body);
}

static void hook_check(struct hook_section s)
{
    const struct config_hook *h = s.hook;
    hook_error(&s, "url", *h->url ? hook_url_judge(h->url, s.use) : NULL);
    body_check(&s, "body", h->body);
    dialect_check(&s);
    for (size_t i = 0; i < h->headers.n; i++) {
        const char *fault = hook_header_judge(h->headers.v[i]);
        if (fault) /* the header itself may have a secret */
            hook_error(&s, "headers",
                       config_arena_printf(s.build->report->arena, "entry %zu %s", i + 1, fault));
    }
    config_build_file_check(s.build, hook_item(&s, "ssl.cacertfile"));
}

void config_hooks_check(struct config_build *b)
{
    hook_check(hook_section_of(b, HOOK_AUTHN));
    hook_check(hook_section_of(b, HOOK_AUTHZ));
}
