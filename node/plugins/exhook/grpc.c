/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/exhook/grpc.h"

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"

#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    PREFIX_N = 5,
    REPLY_BYTES_MAX = 256 << 20, /* larger than the largest MQTT packet */
    WINDOW_BYTES = 16 << 20,
    OUT_BYTES = 256 << 10,
    FRAME_BYTES_MAX = 64 << 10, /* an outgoing HTTP/2 frame, with its header */
    TRIES_MAX = 3,
};

struct grpc_call {
    struct list link; /* in grpc.waiting or grpc.sent */
    int32_t stream;   /* 0: not sent yet */
    uint32_t tries;
    uint64_t until_ms;
    void (*done)(void *arg, const struct grpc_reply *r);
    void *arg;
    char path[96];
    uint8_t *body;
    size_t body_n, body_at;
    uint8_t *reply;
    size_t reply_n, reply_cap;
    int http, status; /* HTTP and gRPC status; -1: not received */
    char text[160];
};

struct grpc {
    struct stream_conf to;
    uint32_t timeout_ms;
    char timeout[16];
    struct stream *stream; /* NULL: not connected */
    nghttp2_session *session;
    bool is_draining; /* the connection takes no new streams */
    struct list waiting, sent;
    uint8_t out[OUT_BYTES];
    size_t out_n, out_at;
};

/* ---- calls ----------------------------------------------------------------------------------------- */

static void call_free(struct grpc_call *c)
{
    free(c->body);
    free(c->reply);
    free(c);
}

static void call_end(struct grpc_call *c, int status, const char *text)
{
    struct grpc_reply r = {.status = status, .text = text};
    if (status == GRPC_OK)
        r.message = bytes_of(c->reply + PREFIX_N, c->reply_n - PREFIX_N);
    list_del(&c->link);
    c->done(c->arg, &r);
    call_free(c);
}

/* Completes a call whose whole reply has arrived. */
static void call_complete(struct grpc_call *c)
{
    char text[32];
    if (c->status > 0) {
        call_end(c, c->status, c->text);
    } else if (c->status < 0) {
        snprintf(text, sizeof text, "HTTP status %d", c->http);
        call_end(c, GRPC_UNAVAILABLE, c->http > 0 && c->http != 200 ? text : "the answer ends too early");
    } else if (c->reply_n < PREFIX_N || c->reply[0] != 0 || be32_get(c->reply + 1) != c->reply_n - PREFIX_N) {
        call_end(c, GRPC_INTERNAL, "the answer is no message");
    } else {
        call_end(c, GRPC_OK, "");
    }
}

void grpc_call(struct grpc *g, const char *path, struct bytes message,
               void (*done)(void *arg, const struct grpc_reply *r), void *arg)
{
    struct grpc_call *c = mem_zalloc(sizeof *c);
    snprintf(c->path, sizeof c->path, "%s", path);
    c->done = done;
    c->arg = arg;
    c->until_ms = mono_ms() + g->timeout_ms;
    c->body_n = PREFIX_N + (size_t)message.n;
    c->body = mem_alloc(c->body_n);
    c->body[0] = 0; /* not compressed */
    be32_put(c->body + 1, message.n);
    bytes_put(c->body + PREFIX_N, message);
    list_push(&g->waiting, &c->link);
}

/* ---- HTTP/2 ---------------------------------------------------------------------------------------- */

static ssize_t on_body(nghttp2_session *s, int32_t id, uint8_t *out, size_t n, uint32_t *flags,
                       nghttp2_data_source *from, void *arg)
{
    struct grpc_call *c = from->ptr;
    size_t left = c->body_n - c->body_at;
    (void)s, (void)id, (void)arg;
    if (n >= left) {
        n = left;
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    }
    memcpy(out, c->body + c->body_at, n);
    c->body_at += n;
    return (ssize_t)n;
}

static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)(uintptr_t)name,
                        .value = (uint8_t *)(uintptr_t)value,
                        .namelen = strlen(name),
                        .valuelen = strlen(value)};
}

static void call_send(struct grpc *g, struct grpc_call *c)
{
    const nghttp2_nv headers[] = {
        header(":method", "POST"),          header(":scheme", g->to.url.is_tls ? "https" : "http"),
        header(":path", c->path),           header(":authority", g->to.url.authority),
        header("te", "trailers"),           header("content-type", "application/grpc"),
        header("grpc-timeout", g->timeout), header("user-agent", "covey/" COVEY_VERSION),
    };
    const nghttp2_data_provider body = {.source = {.ptr = c}, .read_callback = on_body};
    c->body_at = c->reply_n = 0;
    c->http = c->status = -1;
    c->tries++;
    list_del(&c->link);
    list_push(&g->sent, &c->link);
    c->stream = nghttp2_submit_request(g->session, NULL, headers, array_len(headers), &body, c);
    if (c->stream < 0) { /* the connection has run out of stream ids */
        c->stream = 0;
        list_del(&c->link);
        list_push_front(&g->waiting, &c->link);
        g->is_draining = true;
    }
}

static int on_header(nghttp2_session *s, const nghttp2_frame *frame, const uint8_t *name, size_t name_n,
                     const uint8_t *value, size_t value_n, uint8_t flags, void *arg)
{
    struct grpc_call *c = nghttp2_session_get_stream_user_data(s, frame->hd.stream_id);
    struct bytes key = bytes_of(name, name_n);
    (void)flags, (void)arg;
    if (!c)
        return 0;
    if (bytes_eq(key, bytes_str(":status")))
        /* Header values from nghttp2 end with a NUL. */
        c->http = (int)strtol((const char *)value, NULL, 10);
    else if (bytes_eq(key, bytes_str("grpc-status")))
        c->status = (int)strtol((const char *)value, NULL, 10);
    else if (bytes_eq(key, bytes_str("grpc-message")))
        snprintf(c->text, sizeof c->text, "%.*s", (int)value_n, (const char *)value);
    return 0;
}

static int on_data(nghttp2_session *s, uint8_t flags, int32_t id, const uint8_t *data, size_t n, void *arg)
{
    struct grpc_call *c = nghttp2_session_get_stream_user_data(s, id);
    (void)flags, (void)arg;
    if (!c)
        return 0;
    if (c->reply_n + n > REPLY_BYTES_MAX)
        return nghttp2_submit_rst_stream(s, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
    if (c->reply_n + n > c->reply_cap) {
        c->reply_cap = 2 * (c->reply_n + n);
        c->reply = mem_realloc(c->reply, c->reply_cap);
    }
    memcpy(c->reply + c->reply_n, data, n);
    c->reply_n += n;
    return 0;
}

static int on_close(nghttp2_session *s, int32_t id, uint32_t code, void *arg)
{
    struct grpc *g = arg;
    struct grpc_call *c = nghttp2_session_get_stream_user_data(s, id);
    if (!c)
        return 0;
    /* The server has not processed a refused stream, so the call can be retried. */
    if (code == NGHTTP2_REFUSED_STREAM && c->tries < TRIES_MAX) {
        c->stream = 0;
        list_del(&c->link);
        list_push(&g->waiting, &c->link);
    } else if (code && c->status < 0) {
        call_end(c, GRPC_UNAVAILABLE, nghttp2_http2_strerror(code));
    } else {
        call_complete(c);
    }
    return 0;
}

static int on_frame(nghttp2_session *s, const nghttp2_frame *frame, void *arg)
{
    struct grpc *g = arg;
    (void)s;
    g->is_draining |= frame->hd.type == NGHTTP2_GOAWAY;
    return 0;
}

/* ---- the connection -------------------------------------------------------------------------------- */

struct grpc *grpc_new(const struct stream_conf *to, uint32_t timeout_ms)
{
    struct grpc *g = mem_zalloc(sizeof *g);
    g->to = *to;
    g->timeout_ms = timeout_ms;
    snprintf(g->timeout, sizeof g->timeout, "%um", timeout_ms);
    list_init(&g->waiting);
    list_init(&g->sent);
    return g;
}

static void session_begin(struct grpc *g)
{
    nghttp2_session_callbacks *on;
    const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
                                               {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES}};
    CHECK(nghttp2_session_callbacks_new(&on) == 0);
    nghttp2_session_callbacks_set_on_header_callback(on, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(on, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(on, on_close);
    nghttp2_session_callbacks_set_on_frame_recv_callback(on, on_frame);
    CHECK(nghttp2_session_client_new(&g->session, on, g) == 0);
    nghttp2_session_callbacks_del(on);
    CHECK(nghttp2_submit_settings(g->session, NGHTTP2_FLAG_NONE, settings, array_len(settings)) == 0);
    CHECK(nghttp2_session_set_local_window_size(g->session, NGHTTP2_FLAG_NONE, 0, WINDOW_BYTES) == 0);
}

static void session_end(struct grpc *g)
{
    nghttp2_session_del(g->session);
    stream_close(g->stream);
    g->session = NULL;
    g->stream = NULL;
    g->out_n = g->out_at = 0;
    g->is_draining = false;
    while (!list_is_empty(&g->sent))
        call_end(container_of(g->sent.next, struct grpc_call, link), GRPC_UNAVAILABLE,
                 "the connection has ended");
}

bool grpc_connect(struct grpc *g, uint64_t until_ms, char *error, size_t error_n)
{
    if (g->stream)
        session_end(g);
    g->stream = stream_open(&g->to, until_ms, error, error_n);
    if (g->stream)
        session_begin(g);
    return g->stream != NULL;
}

int grpc_fd(const struct grpc *g)
{
    return g->stream ? stream_fd(g->stream) : -1;
}

short grpc_events(const struct grpc *g)
{
    return (short)(POLLIN | (g->out_n ? POLLOUT : 0));
}

static uint64_t first_due_ms(const struct list *l)
{
    return list_is_empty(l) ? UINT64_MAX : container_of(l->next, const struct grpc_call, link)->until_ms;
}

uint64_t grpc_due_ms(const struct grpc *g)
{
    uint64_t sent = first_due_ms(&g->sent), waiting = first_due_ms(&g->waiting);
    return sent < waiting ? sent : waiting;
}

static void expire(struct grpc *g)
{
    uint64_t now = mono_ms();
    while (first_due_ms(&g->waiting) <= now)
        call_end(container_of(g->waiting.next, struct grpc_call, link), GRPC_DEADLINE_EXCEEDED,
                 "no answer in time");
    while (first_due_ms(&g->sent) <= now) {
        struct grpc_call *c = container_of(g->sent.next, struct grpc_call, link);
        nghttp2_session_set_stream_user_data(g->session, c->stream, NULL);
        nghttp2_submit_rst_stream(g->session, NGHTTP2_FLAG_NONE, c->stream, NGHTTP2_CANCEL);
        call_end(c, GRPC_DEADLINE_EXCEEDED, "no answer in time");
    }
}

/* Reads all available input. Returns false if the connection has ended. */
static bool read_all(struct grpc *g)
{
    static uint8_t in[64 << 10];
    ssize_t n;
    while ((n = stream_read(g->stream, in, sizeof in)) > 0)
        if (nghttp2_session_mem_recv(g->session, in, (size_t)n) < 0)
            return false;
    return n == 0;
}

/* Fills the output buffer with as many frames as fit. The others follow when it has been written. */
static bool out_fill(struct grpc *g)
{
    const uint8_t *data;
    ssize_t n = 0;
    while (OUT_BYTES - g->out_n > FRAME_BYTES_MAX && (n = nghttp2_session_mem_send(g->session, &data)) > 0) {
        memcpy(g->out + g->out_n, data, (size_t)n);
        g->out_n += (size_t)n;
    }
    return n >= 0;
}

static bool write_all(struct grpc *g)
{
    for (;;) {
        if (!out_fill(g))
            return false;
        if (!g->out_n)
            return true;
        ssize_t n = stream_write(g->stream, g->out + g->out_at, g->out_n - g->out_at);
        if (n <= 0)
            return n == 0;
        g->out_at += (size_t)n;
        if (g->out_at < g->out_n)
            continue;
        g->out_at = g->out_n = 0;
    }
}

bool grpc_turn(struct grpc *g)
{
    if (!g->stream)
        return false;
    bool is_good = read_all(g);
    expire(g);
    while (!g->is_draining && !list_is_empty(&g->waiting))
        call_send(g, container_of(g->waiting.next, struct grpc_call, link));
    is_good = is_good && write_all(g) && !(g->is_draining && list_is_empty(&g->sent)) &&
              (nghttp2_session_want_read(g->session) || nghttp2_session_want_write(g->session));
    if (!is_good)
        session_end(g);
    return is_good;
}
