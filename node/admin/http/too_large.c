/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/http/too_large.h"

#include "node/admin/front.h"
#include "proto/base/check.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <stdio.h>

/* The `code` of the refusal, as JSON. */
static char too_large_code_v4[] = "108", too_large_code_v5[] = "\"TOO_LARGE\"";

static void too_large_put(struct evbuffer *out, const char *code)
{
    char body[128];
    static_assert(FRONT_BODY_BYTES_MAX == 2 << 20, "the message names the limit");
    const int n =
        snprintf(body, sizeof body, "{\"code\":%s,\"message\":\"%s\"}", code, "The body has more than 2 MB.");
    evbuffer_add_printf(out, "HTTP/1.1 413 \r\nContent-Type: application/json\r\n");
    evbuffer_add_printf(out, "Connection: close\r\nContent-Length: %d\r\n\r\n%s", n, body);
}

static void on_output(struct evbuffer *out, const struct evbuffer_cb_info *info, void *code)
{
    static const char page_end[] = "</HTML>\n";
    if (!info->n_added)
        return;
    const struct evbuffer_ptr status = evbuffer_search(out, " ", 1, NULL);
    const bool is_413 = status.pos > 0 && evbuffer_search(out, " 413 ", 5, NULL).pos == status.pos;
    if (is_413 && evbuffer_search(out, page_end, sizeof page_end - 1, NULL).pos < 0)
        return;
    evbuffer_remove_cb(out, on_output, code);
    if (!is_413)
        return;
    evbuffer_unfreeze(out, 1); /* a socket lets only itself drain its output */
    evbuffer_drain(out, evbuffer_get_length(out));
    too_large_put(out, code);
}

static void on_input(struct evbuffer *in, const struct evbuffer_cb_info *info, void *out)
{
    char start[sizeof "POST /api/v4/"] = "";
    (void)info;
    if (evbuffer_copyout(in, start, sizeof start - 1) < (ev_ssize_t)sizeof start - 1)
        return;
    evbuffer_remove_cb(in, on_input, out);
    CHECK(
        evbuffer_add_cb(out, on_output, strstr(start, " /api/v4/") ? too_large_code_v4 : too_large_code_v5));
}

void too_large_watch(struct bufferevent *bev)
{
    CHECK(evbuffer_add_cb(bufferevent_get_input(bev), on_input, bufferevent_get_output(bev)));
}
