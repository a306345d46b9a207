/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/http/start_hold.h"

#include "node/admin/api_parts.h"
#include "node/admin/front.h"
#include "node/admin/http/http_reply.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <event2/http.h>
#include <stdlib.h>

enum { HELD_MAX = 48 /* fewer than the connections, so that health checks get in */, HELD_POLL_US = 10000 };

struct start_hold {
    struct api *api;
    void (*serve)(struct evhttp_request *req, void *arg);
    struct event *timer;
    struct held_request {
        struct evhttp_request *req; /* NULL: the slot is free */
        void *arg;
    } held[HELD_MAX];
};

static void on_held_close(struct evhttp_connection *conn, void *slot)
{
    (void)conn;
    ((struct held_request *)slot)->req = NULL;
}

static struct evhttp_request *held_release(struct held_request *r)
{
    struct evhttp_request *req = r->req;
    evhttp_connection_set_closecb(evhttp_request_get_connection(req), NULL, NULL);
    r->req = NULL;
    return req;
}

static void on_held_poll(evutil_socket_t fd, short what, void *arg)
{
    struct start_hold *h = arg;
    (void)fd, (void)what;
    if (replica_may_be_behind(h->api->replica))
        return;
    event_del(h->timer);
    for (struct held_request *r = h->held; r < h->held + HELD_MAX; r++)
        if (r->req)
            h->serve(held_release(r), r->arg);
}

struct start_hold *start_hold_new(struct api *api, void (*serve)(struct evhttp_request *req, void *arg))
{
    struct start_hold *h = mem_zalloc(sizeof *h);
    h->api = api;
    h->serve = serve;
    h->timer = event_new(api->env->base, -1, EV_PERSIST, on_held_poll, h);
    CHECK(h->timer);
    return h;
}

void start_hold_free(struct start_hold *h)
{
    if (!h)
        return;
    for (struct held_request *r = h->held; r < h->held + HELD_MAX; r++)
        if (r->req)
            held_release(r);
    event_free(h->timer);
    free(h);
}

bool start_hold_take(struct start_hold *h, struct evhttp_request *req, const char *path, void *arg)
{
    const bool needs_login = bytes_starts(bytes_str(path), bytes_str("/api/")) || strcmp(path, "/mqtt") == 0;
    if (!needs_login || !replica_may_be_behind(h->api->replica))
        return false;
    for (struct held_request *r = h->held; r < h->held + HELD_MAX; r++) {
        if (r->req)
            continue;
        *r = (struct held_request){req, arg};
        evhttp_connection_set_closecb(evhttp_request_get_connection(req), on_held_close, r);
        CHECK(event_add(h->timer, &(struct timeval){0, HELD_POLL_US}) == 0);
        return true;
    }
    http_refuse(req, 503, "STARTING", front_starting_text);
    return true;
}
