/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/client.h"

#include "node/outbound/address.h"
#include "node/outbound/client_tls.h"
#include "node/outbound/lifetime.h"
#include "proto/base/clock.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { POLL_MS = 200 /* between two checks of is_stopping */ };

static curl_socket_t on_socket(void *arg, curlsocktype purpose, struct curl_sockaddr *a)
{
    const struct connector_conf *conf = arg;
    (void)purpose;
    if (!conf->allows_link_local && address_is_link_local(&a->addr))
        return CURL_SOCKET_BAD;
    const int fd = socket(a->family, a->socktype | SOCK_CLOEXEC, a->protocol);
    if (fd >= 0 && lifetime_applies(conf->connector))
        tcp_keepalive_set(fd, conf->connector);
    return fd;
}

/* libcurl calls this at least once a second. A result other than 0 aborts the transfer. */
static int on_progress(void *arg, curl_off_t dltotal, curl_off_t dlnow, curl_off_t ultotal, curl_off_t ulnow)
{
    (void)dltotal, (void)dlnow, (void)ultotal, (void)ulnow;
    return connector_is_late(arg, UINT64_MAX);
}

bool client_proxy_validate(const json_t *connector, char error[CONNECTOR_ERROR_MAX])
{
    static const char *const schemes[] = {"http://", "socks5://", "socks5h://"};
    const char *proxy = option_text(connector, "proxy", "");
    if (strchr(proxy, '@'))
        return option_fail(error, "proxy: a user and password belong into proxy_username and proxy_password");
    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++)
        if (strncmp(proxy, schemes[i], strlen(schemes[i])) == 0 && !strpbrk(proxy, " \r\n\t"))
            return true;
    return !*proxy || option_fail(error, "proxy: must begin with http://, socks5:// or socks5h://");
}

bool client_uses_proxy(const struct connector_conf *conf)
{
    const char *url = option_text(conf->connector, "url", NULL);
    char host[OPTION_HOST_MAX] = "", *parsed = NULL;
    uint16_t port;
    if (!*option_text(conf->connector, "proxy", ""))
        return false;
    if (url) {
        CURLU *u = curl_url();
        if (curl_url_set(u, CURLUPART_URL, url, 0) == CURLUE_OK &&
            curl_url_get(u, CURLUPART_HOST, &parsed, 0) == CURLUE_OK)
            snprintf(host, sizeof host, "%.*s", (int)strcspn(parsed + (*parsed == '['), "]"),
                     parsed + (*parsed == '['));
        curl_free(parsed);
        curl_url_cleanup(u);
    } else {
        option_server_split(conf->connector, 0, host, &port);
    }
    return conf->allows_link_local || !address_text_is_link_local(host);
}

/* Only the connector's keys choose a proxy: http_proxy, no_proxy and the like are ignored. */
static void proxy_prepare(CURL *e, const struct connector_conf *conf)
{
    const json_t *c = conf->connector;
    curl_easy_setopt(e, CURLOPT_PROXY, client_uses_proxy(conf) ? option_text(c, "proxy", "") : "");
    curl_easy_setopt(e, CURLOPT_NOPROXY, "");
    if (*option_text(c, "proxy_username", "")) {
        curl_easy_setopt(e, CURLOPT_PROXYUSERNAME, option_text(c, "proxy_username", ""));
        curl_easy_setopt(e, CURLOPT_PROXYPASSWORD, option_text(c, "proxy_password", ""));
    }
}

uint32_t client_retry_after_ms(CURL *e)
{
    curl_off_t seconds = 0;
    if (curl_easy_getinfo(e, CURLINFO_RETRY_AFTER, &seconds) != CURLE_OK || seconds <= 0)
        return 0;
    return (uint32_t)(seconds < CLIENT_RETRY_AFTER_S_MAX ? seconds : CLIENT_RETRY_AFTER_S_MAX) * 1000;
}

void client_prepare(CURL *e, const struct connector_conf *conf)
{
    const json_t *c = conf->connector;
    curl_easy_reset(e);
    curl_easy_setopt(e, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(e, CURLOPT_NOSIGNAL, 1L);
    proxy_prepare(e, conf);
    curl_easy_setopt(e, CURLOPT_CONNECTTIMEOUT_MS, (long)option_connect_ms(c));
    curl_easy_setopt(e, CURLOPT_TIMEOUT_MS, (long)option_request_ms(c));
    curl_easy_setopt(e, CURLOPT_QUICK_EXIT, 1L);
    curl_easy_setopt(e, CURLOPT_USERAGENT, "covey/" COVEY_VERSION);
    curl_easy_setopt(e, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(e, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(e, CURLOPT_XFERINFODATA, conf);
    curl_easy_setopt(e, CURLOPT_OPENSOCKETFUNCTION, on_socket);
    curl_easy_setopt(e, CURLOPT_OPENSOCKETDATA, conf);
    if (lifetime_applies(c)) { /* libcurl keeps the connections of HTTP requests, and counts in seconds */
        const int64_t idle_ms = option_int(c, "connection_max_idle");
        curl_easy_setopt(e, CURLOPT_MAXAGE_CONN, idle_ms ? (long)(idle_ms / 1000) : (long)INT32_MAX);
    }
    client_tls_prepare(e, c);
}

static size_t on_response(char *p, size_t size, size_t n, void *arg)
{
    struct client_response *a = arg;
    size_t take = size * n < a->max - a->n ? size * n : a->max - a->n;
    memcpy(a->text + a->n, p, take);
    a->n += take;
    a->text[a->n] = 0;
    return size * n;
}

void client_response_capture(CURL *e, struct client_response *a, size_t max)
{
    *a = (struct client_response){.max = max};
    curl_easy_setopt(e, CURLOPT_WRITEFUNCTION, on_response);
    curl_easy_setopt(e, CURLOPT_WRITEDATA, a);
}

/* ---- raw connections -------------------------------------------------------------------------------- */

static void source_address_set(CURL *e, const char *address)
{
    char interface[ADDRESS_MAX];
    if (!*address)
        return;
    snprintf(interface, sizeof interface, "host!%s", address);
    curl_easy_setopt(e, CURLOPT_INTERFACE, interface);
    curl_easy_setopt(e, CURLOPT_IPRESOLVE,
                     strchr(address, ':') ? (long)CURL_IPRESOLVE_V6 : (long)CURL_IPRESOLVE_V4);
}

CURL *client_connect_server(const struct connector_conf *conf, uint16_t port, uint16_t tls_port,
                            char error[CONNECTOR_ERROR_MAX])
{
    bool has_tls = option_bool(json_object_get(conf->connector, "ssl"), "enable", false);
    char host[OPTION_HOST_MAX], url[OPTION_HOST_MAX + 20];
    option_server_split(conf->connector, has_tls ? tls_port : port, host, &port);
    snprintf(url, sizeof url, strchr(host, ':') ? "%s://[%s]:%u" : "%s://%s:%u", has_tls ? "https" : "http",
             host, port);
    return client_connect_url(conf, url, error);
}

CURL *client_connect_url(const struct connector_conf *conf, const char *url, char error[CONNECTOR_ERROR_MAX])
{
    CURL *e = curl_easy_init();
    client_prepare(e, conf);
    curl_easy_setopt(e, CURLOPT_URL, url);
    curl_easy_setopt(e, CURLOPT_CONNECT_ONLY, 1L);
    client_tls_prepare_raw(e, conf->connector);
    source_address_set(e, option_text(conf->connector, "bind_address", ""));
    curl_easy_setopt(e, CURLOPT_TIMEOUT_MS, 0L);
    CURLcode code = curl_easy_perform(e);
    if (code == CURLE_OK)
        return e;
    option_fail(error, "%s", curl_easy_strerror(code));
    curl_easy_cleanup(e);
    return NULL;
}

static bool wait_for(CURL *e, short what, int ms)
{
    curl_socket_t fd;
    if (curl_easy_getinfo(e, CURLINFO_ACTIVESOCKET, &fd) != CURLE_OK || fd == CURL_SOCKET_BAD)
        return false;
    struct pollfd p = {.fd = fd, .events = what};
    return poll(&p, 1, ms) > 0;
}

bool client_write(CURL *e, const struct connector_conf *conf, struct bytes b)
{
    uint64_t until_ms = mono_ms() + option_request_ms(conf->connector);
    for (size_t at = 0, n; at < b.n; at += n) {
        CURLcode code = curl_easy_send(e, b.p + at, b.n - at, &n);
        if (code != CURLE_OK)
            n = 0;
        if (code == CURLE_AGAIN)
            wait_for(e, POLLOUT, POLL_MS);
        else if (code != CURLE_OK)
            return false;
        if (connector_is_late(conf, until_ms))
            return false;
    }
    return true;
}

size_t client_read(CURL *e, const struct connector_conf *conf, uint8_t *p, size_t n, uint32_t timeout_ms)
{
    uint64_t until_ms = mono_ms() + timeout_ms;
    size_t got = 0;
    for (;;) {
        CURLcode code = curl_easy_recv(e, p, n, &got);
        if (code != CURLE_AGAIN)
            return code == CURLE_OK ? got : 0;
        if (connector_is_late(conf, until_ms))
            return 0;
        wait_for(e, POLLIN, POLL_MS);
    }
}

bool client_is_stale(CURL *e)
{
    return wait_for(e, POLLIN, 0);
}
