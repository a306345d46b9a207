/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/http/http_reply.h"

#include "node/admin/kit/text.h"
#include "proto/base/check.h"

#include <event2/buffer.h>
#include <event2/http.h>
#include <stdio.h>
#include <stdlib.h>

static void owned_free(const void *data, size_t n, void *owned)
{
    (void)data;
    (void)n;
    free(owned);
}

/* body_n NULL: there is no body. */
static void reply_headers_put(struct evhttp_request *req, const uint64_t *body_n)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(req);
    char length[24];
    evhttp_add_header(headers, "X-Content-Type-Options", "nosniff");
    evhttp_add_header(headers, "Connection", "close");
    if (!body_n)
        return;
    snprintf(length, sizeof length, "%llu", (unsigned long long)*body_n);
    evhttp_add_header(headers, "Content-Length", length);
}

void http_reply_begin(struct evhttp_request *req, uint64_t n)
{
    reply_headers_put(req, &n);
    evhttp_send_reply_start(req, 200, NULL);
}

void http_reply(struct evhttp_request *req, int status, const void *body, size_t n, void *owned)
{
    struct evbuffer *buf = evbuffer_new();
    CHECK(buf);
    reply_headers_put(req, body ? &(uint64_t){n} : NULL);
    if (body && evhttp_request_get_command(req) != EVHTTP_REQ_HEAD)
        CHECK(evbuffer_add_reference(buf, body, n, owned ? owned_free : NULL, owned) == 0);
    else
        free(owned);
    evhttp_send_reply(req, status, NULL, buf);
    evbuffer_free(buf);
}

void http_reply_text(struct evhttp_request *req, int status, const char *type, char *text, size_t n)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(req);
    evhttp_add_header(headers, "Cache-Control", "no-store");
    if (text)
        evhttp_add_header(headers, "Content-Type", type);
    http_reply(req, status, text, n, text);
}

void http_refuse(struct evhttp_request *req, int status, const char *code, const char *message)
{
    struct text t = {0};
    text_printf(&t, "{\"code\":\"%s\",\"message\":\"%s\"}", code, message);
    http_reply_text(req, status, "application/json", t.p, t.n);
}
