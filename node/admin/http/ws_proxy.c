/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/http/ws_proxy.h"

#include "node/admin/api_parts.h"
#include "node/admin/audit.h"
#include "node/admin/front.h"
#include "node/admin/http/http_reply.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <sodium.h>
#include <stdlib.h>

enum {
    BUFFERED_BYTES_MAX = 256 * 1024, /* for one side; the other side is then not read */
    DRAIN_S = 5,                     /* for the last bytes, after one side has ended */
};

static const struct api_route route = {.method = API_GET, .path = "/mqtt", .role = API_PERSON};

struct ws_proxy {
    struct api *api;
    struct list conns;
    uint32_t conns_n;
    struct event *tick; /* pending while there are connections */
};

struct proxied {
    struct ws_proxy *proxy;
    struct list link;
    struct evhttp_connection *http; /* owns `browser` */
    struct bufferevent *browser, *worker;
    struct bufferevent *draining; /* the side that gets its last bytes; NULL: both sides are open */
    char authorization[sizeof "Bearer " + TOKEN_TEXT_N];
};

/* Returns a call that has `who`, or a status if the login does not permit the connection. */
static struct api_call *login_check(struct api *api, const char *authorization, const char *address)
{
    struct api_call *c = api_call_new(api, &route);
    (void)front_read(c,
                     &(struct front_request){
                         .method = API_GET, .query = "", .authorization = authorization, .address = address});
    return c;
}

static void proxied_free(struct proxied *x)
{
    list_del(&x->link);
    if (--x->proxy->conns_n == 0)
        event_del(x->proxy->tick);
    bufferevent_free(x->worker);
    evhttp_connection_free(x->http);
    sodium_memzero(x->authorization, sizeof x->authorization);
    free(x);
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    struct ws_proxy *p = arg;
    (void)fd;
    (void)what;
    list_each_safe (l, &p->conns) {
        struct proxied *x = container_of(l, struct proxied, link);
        struct api_call *c = login_check(p->api, x->authorization, "");
        if (c->status)
            proxied_free(x);
        api_call_free(c);
    }
}

/* ---- copying -------------------------------------------------------------------------------------- */

static struct bufferevent *other_side(const struct proxied *x, const struct bufferevent *side)
{
    return side == x->browser ? x->worker : x->browser;
}

static void on_read(struct bufferevent *from, void *arg)
{
    struct evbuffer *out = bufferevent_get_output(other_side(arg, from));
    CHECK(evbuffer_add_buffer(out, bufferevent_get_input(from)) == 0);
    if (evbuffer_get_length(out) >= BUFFERED_BYTES_MAX)
        bufferevent_disable(from, EV_READ);
}

static void on_written(struct bufferevent *to, void *arg)
{
    struct proxied *x = arg;
    if (!x->draining)
        bufferevent_enable(other_side(x, to), EV_READ);
    else if (x->draining == to && !evbuffer_get_length(bufferevent_get_output(to)))
        proxied_free(x);
}

static void on_end(struct bufferevent *side, short what, void *arg)
{
    static const struct timeval drain = {DRAIN_S, 0};
    struct proxied *x = arg;
    struct bufferevent *rest = other_side(x, side);
    (void)what;
    on_read(side, x);
    if (x->draining || !evbuffer_get_length(bufferevent_get_output(rest))) {
        proxied_free(x);
        return;
    }
    x->draining = rest;
    bufferevent_disable(side, EV_READ | EV_WRITE);
    bufferevent_disable(rest, EV_READ);
    bufferevent_set_timeouts(rest, NULL, &drain);
}

/* MQTT's keep-alive ends a silent connection. Setting no timeout would not do: libevent then takes up that of
 * the HTTP request again after the next read. */
static void side_start(struct proxied *x, struct bufferevent *side)
{
    static const struct timeval year = {(time_t)365 * 24 * 3600, 0};
    bufferevent_setcb(side, on_read, on_written, on_end, x);
    bufferevent_set_timeouts(side, &year, &year);
    bufferevent_enable(side, EV_READ | EV_WRITE);
}

/* ---- the upgrade ---------------------------------------------------------------------------------- */

/* The listener validates the upgrade and answers it. The token is not passed on. */
static void upgrade_forward(struct evkeyvalq *headers, struct evbuffer *out)
{
    static const char *const names[] = {"Upgrade", "Connection", "Sec-WebSocket-Key",
                                        "Sec-WebSocket-Version"};
    evbuffer_add_printf(out, "GET /mqtt HTTP/1.1\r\nSec-WebSocket-Protocol: mqtt\r\n");
    for (size_t i = 0; i < array_len(names); i++) {
        const char *value = evhttp_find_header(headers, names[i]);
        if (value)
            evbuffer_add_printf(out, "%s: %s\r\n", names[i], value);
    }
    evbuffer_add_printf(out, "\r\n");
}

static void proxied_new(struct ws_proxy *p, struct evhttp_request *req, const char *authorization, int fd)
{
    static const struct timeval second = {1, 0};
    struct proxied *x = mem_zalloc(sizeof *x);
    x->proxy = p;
    x->http = evhttp_request_get_connection(req);
    x->browser = evhttp_connection_get_bufferevent(x->http);
    x->worker = bufferevent_socket_new(p->api->env->base, fd, BEV_OPT_CLOSE_ON_FREE);
    CHECK(x->worker);
    snprintf(x->authorization, sizeof x->authorization, "%s", authorization);
    list_push(&p->conns, &x->link);
    if (p->conns_n++ == 0)
        CHECK(event_add(p->tick, &second) == 0);
    upgrade_forward(evhttp_request_get_input_headers(req), bufferevent_get_output(x->worker));
    side_start(x, x->worker);
    side_start(x, x->browser);
    on_read(x->browser, x);
}

/* Writes the offered token as an Authorization header. A token that is too long stays wrong. */
static const char *authorization_of(struct evhttp_request *req, char *out, size_t size)
{
    static const char prefix[] = "bearer.";
    const char *offer = evhttp_find_header(evhttp_request_get_input_headers(req), "Sec-WebSocket-Protocol");
    const char *token = offer ? strstr(offer, prefix) : NULL;
    if (!token)
        return NULL;
    token += sizeof prefix - 1;
    snprintf(out, size, "Bearer %.*s", (int)strcspn(token, ", \t"), token);
    return out;
}

bool ws_proxy_take(struct ws_proxy *p, struct evhttp_request *req)
{
    char buf[sizeof "Bearer " + TOKEN_TEXT_N], *address = NULL;
    const char *authorization = authorization_of(req, buf, sizeof buf);
    ev_uint16_t port;
    int fd = -1;
    evhttp_connection_get_peer(evhttp_request_get_connection(req), &address, &port);
    struct api_call *c = login_check(p->api, authorization, address ? address : "");
    if (!c->status && p->conns_n < WS_PROXY_CONNS_MAX)
        fd = io_connect_dashboard(c->env->conf.io);
    if (!c->status && fd < 0)
        api_fail(c, 503, "BUSY", "Too many WebSocket connections use the dashboard's port.");
    audit_log(c->env->conf.log, &c->who, API_GET, route.path, c->status ? c->status : 101);
    if (c->status)
        http_refuse(req, c->status, json_str(c->answer, "code"), json_str(c->answer, "message"));
    else
        proxied_new(p, req, authorization, fd);
    api_call_free(c);
    return fd >= 0;
}

struct ws_proxy *ws_proxy_new(struct api *api)
{
    struct ws_proxy *p = mem_zalloc(sizeof *p);
    p->api = api;
    list_init(&p->conns);
    p->tick = event_new(api->env->base, -1, EV_PERSIST, on_tick, p);
    CHECK(p->tick);
    return p;
}

void ws_proxy_free(struct ws_proxy *p)
{
    if (!p)
        return;
    list_each_safe (l, &p->conns)
        proxied_free(container_of(l, struct proxied, link));
    event_free(p->tick);
    free(p);
}
