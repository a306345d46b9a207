/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/io_private.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <unistd.h>

/* The connection between a bridge or the dashboard and its own node: a socket pair, of which a worker takes
 * one end. */

struct adoption {
    struct worker_call call;
    struct listener *listener;
    int fd;
};

static void on_adoption(struct worker *w, struct worker_call *call)
{
    struct adoption *a = container_of(call, struct adoption, call);

    if (w->is_stopping)
        close(a->fd);
    else
        acceptor_adopt(&a->listener->acceptors[w->number], a->fd);
    free(a);
}

static int connect_to(struct io *io, struct listener *listener)
{
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) != 0)
        return -1;
    struct adoption *a = mem_alloc(sizeof *a);
    *a = (struct adoption){.call.fn = on_adoption, .listener = listener, .fd = fds[1]};
    worker_post_call(&io->workers[0], &a->call);
    return fds[0];
}

int io_connect_bridge(struct io *io)
{
    return connect_to(io, io->for_bridges);
}

int io_connect_dashboard(struct io *io)
{
    return connect_to(io, io->for_dashboard);
}
