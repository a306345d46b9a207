/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/io/cluster_private.h"
#include "node/mail/latch.h"
#include "proto/base/mem.h"

#include <stdlib.h>

void cluster_call_run(struct cluster_call *call, struct mesh *m)
{
    call->fn(m, call->arg);
    if (call->done)
        latch_done(call->done);
    else
        free(call);
}

void cluster_io_call(struct cluster_io *c, void (*fn)(struct mesh *m, void *arg), void *arg)
{
    struct cluster_call *call = mem_zalloc(sizeof *call);

    call->fn = fn;
    call->arg = arg;
    mailbox_push(&c->mailbox, MAILBOX_CALL, call);
}

enum err cluster_io_ask(struct cluster_io *c, void (*fn)(struct mesh *m, void *arg), void *arg)
{
    struct latch done;
    struct cluster_call call = {.fn = fn, .arg = arg, .done = &done};
    bool is_running;

    latch_init(&done, 1);
    /* Under the lock: a thread that is told to end works off what came before that. */
    pthread_mutex_lock(&c->lock);
    is_running = c->is_running;
    if (is_running)
        mailbox_push(&c->mailbox, MAILBOX_CALL, &call);
    pthread_mutex_unlock(&c->lock);
    if (!is_running)
        latch_done(&done);
    latch_wait(&done);
    return is_running ? OK : ERR_CLOSED;
}
