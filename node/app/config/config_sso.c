/* SPDX-License-Identifier: Apache-2.0 */
/* The sections dashboard.sso, dashboard.oidc and dashboard.proxy_login: their checks, and their form for the
 * admin thread. */

#include "node/admin/login/sso_conf.h"
#include "node/app/config/config_build.h"
#include "node/app/config/settings.h"
#include "node/file/filetext.h"
#include "node/io/access/http_fetch.h"
#include "node/kit/ip_net.h"

#include <ctype.h>
#include <string.h>

struct sso_conf sso_conf_of(const struct config *conf)
{
    const struct config_sso *s = &conf->sso;
    return (struct sso_conf){
        .roles = {s->administrators.v, s->administrators.n, s->viewers.v, s->viewers.n},
        .is_only = s->only,
        .oidc = s->oidc,
        .proxy = {.from = s->proxy_from.v,
                  .from_n = s->proxy_from.n,
                  .secret_file = s->proxy_secret_file,
                  .user_header = s->proxy_user_header,
                  .groups_header = s->proxy_groups_header,
                  .groups_separator = *s->proxy_groups_separator},
    };
}

/* fault NULL: there is none. */
static void sso_error(struct config_build *b, const char *key, const char *fault)
{
    if (fault)
        config_build_note(b, CONFIG_ERROR, config_build_item(b, key), fault);
}

static void sso_list_check(struct config_build *b, const char *key, const struct config_list *list,
                           const char *(*judge)(const char *entry))
{
    for (size_t i = 0; i < list->n; i++) {
        const char *fault = judge(list->v[i]);
        if (fault)
            sso_error(b, key, config_arena_printf(b->report->arena, "\"%.80s\" %s", list->v[i], fault));
    }
}

static void secret_file_check(struct config_build *b, const char *key, const char *path, size_t bytes_min)
{
    struct filetext secret;
    if (!*path || b->source->files != CONFIG_FILES_CHECKED)
        return;
    const char *fault = sso_secret_read(&secret, path, bytes_min);
    if (fault)
        sso_error(b, key, config_arena_printf(b->report->arena, "%s: %s", path, fault));
    else if (secret.is_public)
        config_build_note(b, CONFIG_WARNING, config_build_item(b, key), "can be read by everybody");
    filetext_fini(&secret);
}

static const char *base_url_judge(const char *url)
{
    return strpbrk(url, "?#") ? "must have neither a query nor a fragment" : http_fetch_url_judge(url);
}

static bool scope_has_openid(const char *scope)
{
    for (const char *at = scope; (at = strstr(at, "openid")); at++)
        if ((at == scope || at[-1] == ' ') && (!at[6] || at[6] == ' '))
            return true;
    return false;
}

static void oidc_check(struct config_build *b, const struct oidc_conf *c)
{
    static const char needed[] = "must be given with dashboard.oidc.issuer";
    sso_error(b, "dashboard.oidc.issuer",
              strstr(c->issuer, "/.well-known/") ? "must be the issuer itself, without /.well-known/..."
                                                 : base_url_judge(c->issuer));
    sso_error(b, "dashboard.oidc.client_id", *c->client_id ? NULL : needed);
    sso_error(b, "dashboard.oidc.dashboard_url",
              *c->dashboard_url ? base_url_judge(c->dashboard_url) : needed);
    sso_error(b, "dashboard.oidc.scope",
              scope_has_openid(c->scope) ? NULL : "must be words with blanks between them, and have openid");
    sso_error(b, "dashboard.oidc.proxy", http_fetch_proxy_judge(c->proxy));
    secret_file_check(b, "dashboard.oidc.client_secret_file", c->client_secret_file, 1);
    config_build_file_check(b, config_build_item(b, "dashboard.oidc.cacertfile"));
}

static const char *network_judge(const char *text)
{
    struct ip_net net;
    return ip_net_parse(&net, bytes_str(text)) ? NULL : "is no address or network, such as 10.0.0.0/8";
}

static const char *header_name_judge(const char *name)
{
    while (isalnum((unsigned char)*name) || *name == '-' || *name == '_')
        name++;
    return *name ? "is no name of a header" : NULL;
}

static void proxy_login_check(struct config_build *b, const struct config_sso *s)
{
    static const char needed[] = "must be given with dashboard.proxy_login.from";
    sso_list_check(b, "dashboard.proxy_login.from", &s->proxy_from, network_judge);
    sso_error(b, "dashboard.proxy_login.secret_file", *s->proxy_secret_file ? NULL : needed);
    secret_file_check(b, "dashboard.proxy_login.secret_file", s->proxy_secret_file, PROXY_SECRET_MIN);
    sso_error(b, "dashboard.proxy_login.user_header",
              *s->proxy_user_header ? header_name_judge(s->proxy_user_header) : needed);
    sso_error(b, "dashboard.proxy_login.groups_header", header_name_judge(s->proxy_groups_header));
}

void config_sso_check(struct config_build *b)
{
    const struct config_sso *s = &b->conf->sso;
    bool has_method = *s->oidc.issuer || s->proxy_from.n;
    if (*s->oidc.issuer)
        oidc_check(b, &s->oidc);
    if (s->proxy_from.n)
        proxy_login_check(b, s);
    sso_list_check(b, "dashboard.sso.administrators", &s->administrators, sso_entry_judge);
    sso_list_check(b, "dashboard.sso.viewers", &s->viewers, sso_entry_judge);
    if (s->only && !has_method)
        sso_error(b, "dashboard.sso.only", "needs dashboard.oidc.issuer or dashboard.proxy_login.from");
    if (has_method && !s->administrators.n && !s->viewers.n)
        config_build_note(b, CONFIG_WARNING, config_build_item(b, "dashboard.sso.administrators"),
                          "is empty, as is dashboard.sso.viewers: single sign-on admits nobody");
}
