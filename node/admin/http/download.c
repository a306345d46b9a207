/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/http/download.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/http/http_reply.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <sodium.h>
#include <stdlib.h>

enum { DOWNLOAD_STALL_S = 60 };

struct download {
    struct list link;
    struct evhttp_request *req; /* NULL: its connection has gone while a piece was asked for */
    struct api_call *call;
    bool is_asking;
    uint64_t offset, size;
};

const struct api_field download_query[] = {{.name = "offset",
                                            .type = API_INT,
                                            .min = 0,
                                            .max = INT64_MAX,
                                            .help = "Bytes to skip, to resume a download"},
                                           {0}};

json_t *download_piece(const char *name, uint64_t size, struct bytes data)
{
    const size_t n = sodium_base64_ENCODED_LEN(data.n, sodium_base64_VARIANT_ORIGINAL);
    char *text = sodium_bin2base64(mem_alloc(n), n, data.p, data.n, sodium_base64_VARIANT_ORIGINAL);
    json_t *piece = json_pack("{ss so so}", "name", name, "size", json_of_u64(size), "data",
                              json_stringn_nocheck(text, n - 1));
    free(text);
    return piece;
}

static struct bufferevent *download_bev(const struct download *d)
{
    return evhttp_connection_get_bufferevent(evhttp_request_get_connection(d->req));
}

static void download_end(struct download *d)
{
    if (d->req) {
        evhttp_connection_set_closecb(evhttp_request_get_connection(d->req), NULL, NULL);
        evhttp_send_reply_end(d->req);
    }
    list_del(&d->link);
    api_call_free(d->call);
    free(d);
}

/* After an error, evhttp parts an unfinished request from its connection, and leaves it to be freed here. */
static void on_download_closed(struct evhttp_connection *conn, void *arg)
{
    struct download *d = arg;
    (void)conn;
    if (!evhttp_request_get_connection(d->req))
        evhttp_request_free(d->req);
    d->req = NULL;
    if (!d->is_asking)
        download_end(d);
}

static void on_piece_sent(struct evhttp_connection *conn, void *arg);

static void download_send(struct download *d, const json_t *piece)
{
    const struct bytes text = json_bytes(piece, "data");
    uint8_t *data = mem_alloc(text.n + 1);
    struct evbuffer *buf = evbuffer_new();
    size_t n = 0;
    const bool is_next = (uint64_t)json_int(piece, "size", 0) == d->size && text.n &&
                         sodium_base642bin(data, text.n, (const char *)text.p, text.n, NULL, &n, NULL,
                                           sodium_base64_VARIANT_ORIGINAL) == 0 &&
                         n <= d->size - d->offset;
    CHECK(buf && evbuffer_add(buf, data, n) == 0);
    if (is_next) {
        d->offset += n;
        evhttp_send_reply_chunk_with_cb(d->req, buf, on_piece_sent, d);
        bufferevent_disable(download_bev(d), EV_READ); /* each chunk enables it, and a reader sends nothing */
    } else {
        download_end(d);
    }
    evbuffer_free(buf);
    free(data);
}

static void on_piece_come(void *arg, const json_t *missing)
{
    struct download *d = arg;
    (void)missing;
    d->is_asking = false;
    if (d->req && d->call->status == 200)
        download_send(d, d->call->answer);
    else
        download_end(d);
}

static void on_piece_sent(struct evhttp_connection *conn, void *arg)
{
    struct download *d = arg;
    (void)conn;
    if (d->is_asking)
        return;
    if (d->offset == d->size) {
        download_end(d);
        return;
    }
    d->is_asking = true;
    json_put(d->call->query, "offset", json_of_u64(d->offset));
    fan_run(d->call, on_piece_come, d);
}

static void download_headers_put(const struct download *d, const char *name)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(d->req);
    char value[320];
    evhttp_add_header(headers, "Content-Type", "application/octet-stream");
    evhttp_add_header(headers, "Cache-Control", "no-store");
    snprintf(value, sizeof value, "attachment; filename=\"%s\"", name ? name : "");
    evhttp_add_header(headers, "Content-Disposition", value);
    http_reply_begin(d->req, d->size - d->offset);
}

void download_begin(const struct api_call *first, struct evhttp_request *req)
{
    static const struct timeval stall = {DOWNLOAD_STALL_S, 0};
    struct download *d = mem_zalloc(sizeof *d);
    d->req = req;
    d->offset = (uint64_t)json_int(first->query, "offset", 0);
    d->size = (uint64_t)json_int(first->answer, "size", 0);
    d->call = api_call_copy(first);
    d->call->missing_why = json_object();
    list_push(&first->api->downloads, &d->link);
    evhttp_connection_set_closecb(evhttp_request_get_connection(req), on_download_closed, d);
    bufferevent_set_timeouts(download_bev(d), &stall, &stall);
    download_headers_put(d, json_str(first->answer, "name"));
    if (evhttp_request_get_command(req) == EVHTTP_REQ_HEAD)
        download_end(d);
    else
        download_send(d, first->answer);
}

bool download_uses(struct api *a, const struct bufferevent *bev)
{
    list_each (l, &a->downloads) {
        const struct download *d = container_of(l, struct download, link);
        if (d->req && download_bev(d) == bev)
            return true;
    }
    return false;
}

void downloads_end(struct api *a)
{
    list_each_safe (l, &a->downloads)
        download_end(container_of(l, struct download, link));
}
