/* SPDX-License-Identifier: Apache-2.0 */
#include "node/sso/proxy_login.h"

#include "node/file/filetext.h"
#include "node/kit/ip_net.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/topic/utf8.h"

#include <event2/http.h>
#include <event2/keyvalq_struct.h>
#include <sodium.h>
#include <string.h>
#include <strings.h>

static const char secret_header[] = "Covey-Proxy-Secret";

bool proxy_login_is_attempted(const struct evkeyvalq *headers)
{
    return evhttp_find_header(headers, secret_header) != NULL;
}

static bool peer_is_listed(const struct proxy_login_conf *conf, const char *peer)
{
    uint8_t ip[16];
    struct ip_net net;
    if (!ip_parse(ip, bytes_of(peer, strcspn(peer, "%"))))
        return false;
    for (size_t i = 0; i < conf->from_n; i++)
        if (ip_net_parse(&net, bytes_str(conf->from[i])) && ip_net_has(&net, ip))
            return true;
    return false;
}

/* A proxy that appends its header to the client's would let the client choose who it is. */
static bool has_repeated_header(const struct proxy_login_conf *conf, const struct evkeyvalq *headers)
{
    const char *const names[] = {secret_header, conf->user_header, conf->groups_header, "Origin"};
    for (size_t i = 0; i < array_len(names); i++) {
        unsigned n = 0;
        for (const struct evkeyval *h = headers->tqh_first; h; h = h->next.tqe_next)
            n += strcasecmp(h->key, names[i]) == 0;
        if (n > 1)
            return true;
    }
    return false;
}

static const char *proxy_secret_judge(const struct proxy_login_conf *conf, const char *given)
{
    struct filetext secret;
    const char *why = NULL;
    if (sso_secret_read(&secret, conf->secret_file, PROXY_SECRET_MIN))
        why = "The file with the proxy's secret cannot be used: run covey check-config";
    else if (!given || strlen(given) != secret.n || sodium_memcmp(given, secret.p, secret.n) != 0)
        why = "The proxy's secret is wrong";
    filetext_fini(&secret);
    return why;
}

/* The proxy knows the browser by a cookie, which also goes with requests that other sites cause. A proxy may
 * replace Host, and browsers send Sec-Fetch-Site only to secure origins. */
static bool origin_is_foreign(const struct evkeyvalq *headers)
{
    static const char *const hosts[] = {"Host", "X-Forwarded-Host"};
    const char *origin = evhttp_find_header(headers, "Origin");
    const char *site = evhttp_find_header(headers, "Sec-Fetch-Site");
    if (!origin || (site && strcmp(site, "same-origin") == 0))
        return false;
    const char *authority = strstr(origin, "://");
    for (size_t i = 0; authority && i < array_len(hosts); i++) {
        const char *host = evhttp_find_header(headers, hosts[i]);
        if (host && strcasecmp(authority + 3, host) == 0)
            return false;
    }
    return true;
}

const char *proxy_login_read(const struct proxy_login_conf *conf, const struct evkeyvalq *headers,
                             const char *peer, struct sso_person *out)
{
    const char *user = evhttp_find_header(headers, conf->user_header);
    const char *groups = *conf->groups_header ? evhttp_find_header(headers, conf->groups_header) : NULL;
    const char *why;
    if (!peer_is_listed(conf, peer))
        return "The proxy's address is not in dashboard.proxy_login.from";
    if (has_repeated_header(conf, headers))
        return "A header came twice: the proxy must replace the headers of the browser";
    if ((why = proxy_secret_judge(conf, evhttp_find_header(headers, secret_header))))
        return why;
    if (origin_is_foreign(headers))
        return "The request comes from a page of another origin";
    if (!user || !*user || !utf8_is_valid(bytes_str(user)))
        return "The proxy has sent no user name in UTF-8: see dashboard.proxy_login.user_header";
    out->subject = mem_text(user);
    sso_person_groups_split(out, groups ? groups : "", conf->groups_separator);
    return NULL;
}
