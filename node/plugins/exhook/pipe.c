/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/exhook/pipe.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

struct buffer pipe_out;
static struct buffer in;

void pipe_flush(void)
{
    for (size_t at = 0; at < pipe_out.n;) {
        ssize_t n = send(PIPE_FD, pipe_out.p + at, pipe_out.n - at, MSG_NOSIGNAL);
        if (n < 0 && errno != EINTR)
            _exit(0);
        at += n > 0 ? (size_t)n : 0;
    }
    pipe_out.n = 0;
}

static void on_frame(void *handlers, enum plugin_frame kind, struct bytes body)
{
    plugin_frame_handle(handlers, kind, body);
}

bool pipe_read(struct plugin_handlers *handlers)
{
    const size_t room = plugin_read_room(&in);
    ssize_t got = recv(PIPE_FD, in.p + in.n, room, MSG_DONTWAIT);
    if (got <= 0)
        return got < 0 && (errno == EINTR || errno == EAGAIN);
    in.n += (size_t)got;
    return plugin_frames_take(&in, on_frame, handlers);
}

void pipe_log(int level, const char *format, ...)
{
    char text[1024];
    va_list va;
    va_start(va, format);
    vsnprintf(text, sizeof text, format, va);
    va_end(va);
    size_t begin = plugin_frame_begin(&pipe_out, PLUGIN_FRAME_LOG);
    plugin_put(&pipe_out, (uint64_t)level);
    plugin_put_bytes(&pipe_out, bytes_str(text));
    plugin_frame_end(&pipe_out, begin);
}
