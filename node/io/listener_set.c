/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/drain.h"
#include "node/io/io_private.h"
#include "node/mail/latch.h"
#include "proto/base/mem.h"

/* Starts, stops, adds and removes listeners while the workers run. */

/* The same closure on every worker, waited for. */
struct everywhere_call {
    struct worker_call call;
    struct latch *all;
    struct acceptor *acceptor;
    struct doors doors;
};

static void everywhere_run(struct io *io, struct everywhere_call *calls,
                           void (*fn)(struct worker *w, struct worker_call *call))
{
    struct latch all;

    latch_init(&all, io->workers_n);
    for (uint32_t i = 0; i < io->workers_n; i++) {
        calls[i].all = &all;
        calls[i].call.fn = fn;
        worker_post_call(&io->workers[i], &calls[i].call);
    }
    latch_wait(&all);
}

static void acceptors_run(struct io *io, struct listener *l,
                          void (*fn)(struct worker *w, struct worker_call *call))
{
    struct everywhere_call calls[NODE_SHARDS_MAX] = {0};

    for (uint32_t i = 0; i < io->workers_n; i++)
        calls[i].acceptor = &l->acceptors[i];
    everywhere_run(io, calls, fn);
}

/* ---- starting and stopping ------------------------------------------------------------------------- */

static void open_call(struct worker *w, struct worker_call *call)
{
    struct everywhere_call *c = container_of(call, struct everywhere_call, call);

    if (w->is_stopping)
        doors_close(&c->doors);
    else
        acceptor_open(c->acceptor, &c->doors);
    latch_done(c->all);
}

static void close_call(struct worker *w, struct worker_call *call)
{
    struct everywhere_call *c = container_of(call, struct everywhere_call, call);

    (void)w;
    acceptor_close(c->acceptor);
    latch_done(c->all);
}

static void follow_call(struct worker *w, struct worker_call *call)
{
    struct everywhere_call *c = container_of(call, struct everywhere_call, call);

    list_each (l, &w->acceptors)
        acceptor_follow(container_of(l, struct acceptor, link));
    latch_done(c->all);
}

void io_follow(struct io *io)
{
    struct everywhere_call calls[NODE_SHARDS_MAX] = {0};

    everywhere_run(io, calls, follow_call);
}

struct listener *io_listener_find(struct io *io, const char *name)
{
    for (uint32_t i = 0; i < io->listeners_n; i++)
        if (strcmp(io->listeners[i]->name, name) == 0)
            return io->listeners[i];
    return NULL;
}

enum err listener_start(struct io *io, struct listener *l)
{
    struct everywhere_call calls[NODE_SHARDS_MAX] = {0};
    struct doors doors[NODE_SHARDS_MAX];
    enum err e;

    if (l->is_running)
        return ERR_EXISTS;
    e = listener_bind(l, doors, io->workers_n);
    if (e != OK)
        return e;
    for (uint32_t i = 0; i < io->workers_n; i++) {
        calls[i].acceptor = &l->acceptors[i];
        calls[i].doors = doors[i];
    }
    everywhere_run(io, calls, open_call);
    l->is_running = true;
    l->awaits_address = false;
    LOG(io->log, LOG_NOTICE, "listener started name=%s address=%s", l->name, l->bind);
    return OK;
}

void listener_start_or_retry(struct io *io, struct listener *l)
{
    l->awaits_address = listener_start(io, l) != OK && !l->is_running;
}

enum err listener_stop(struct io *io, struct listener *l)
{
    l->awaits_address = false;
    if (!l->is_running)
        return ERR_NOTFOUND;
    acceptors_run(io, l, close_call);
    listener_unbind(l);
    LOG(io->log, LOG_NOTICE, "listener stopped name=%s address=%s", l->name, l->bind);
    return OK;
}

static enum err listener_do(struct io *io, const char *name,
                            enum err (*what)(struct io *io, struct listener *l))
{
    struct listener *l = io_listener_find(io, name);
    enum err e;

    if (!l || listener_conf(l)->c.settings->is_internal)
        return ERR_NOTFOUND;
    pthread_mutex_lock(&io->listener_lock);
    e = io->is_running ? what(io, l) : ERR_CLOSED;
    pthread_mutex_unlock(&io->listener_lock);
    return e;
}

enum err io_listener_start(struct io *io, const char *name)
{
    return listener_do(io, name, listener_start);
}

enum err io_listener_stop(struct io *io, const char *name)
{
    return listener_do(io, name, listener_stop);
}

/* ---- adding and removing --------------------------------------------------------------------------- */

static void attach_call(struct worker *w, struct worker_call *call)
{
    struct everywhere_call *c = container_of(call, struct everywhere_call, call);

    list_push(&w->acceptors, &c->acceptor->link);
    latch_done(c->all);
}

static void detach_call(struct worker *w, struct worker_call *call)
{
    struct everywhere_call *c = container_of(call, struct everywhere_call, call);

    (void)w;
    list_del(&c->acceptor->link);
    latch_done(c->all);
}

static void evict_call(struct worker *w, struct worker_call *call)
{
    struct everywhere_call *c = container_of(call, struct everywhere_call, call);
    const struct listener *l = c->acceptor->listener;

    acceptor_drop_waiting(c->acceptor);
    listener_clients_close(w->shard, listener_conf(l)->c.settings);
    for (const struct listener_conf *lc = l->past; lc; lc = lc->next)
        if (atomic_load(&lc->users))
            listener_clients_close(w->shard, lc->c.settings);
    latch_done(c->all);
}

void listener_set_add(struct io *io, struct listener *l)
{
    const uint32_t at = io_listeners(io);

    io->listeners = mem_realloc(io->listeners, (io->listeners_n + 1) * sizeof(struct listener *));
    for (uint32_t i = io->listeners_n++; i > at; i--)
        io->listeners[i] = io->listeners[i - 1];
    io->listeners[at] = l;
    acceptors_run(io, l, attach_call);
}

void listener_set_remove(struct io *io, struct listener *l)
{
    uint32_t n = 0;

    listener_stop(io, l);
    acceptors_run(io, l, evict_call);
    for (uint32_t i = 0; i < io->listeners_n; i++)
        if (io->listeners[i] != l)
            io->listeners[n++] = io->listeners[i];
    io->listeners_n = n;
    l->next = io->removed;
    io->removed = l;
    LOG(io->log, LOG_NOTICE, "listener removed name=%s", l->name);
}

/* A client that was between two workers, or amid its login, has escaped the first eviction. */
static void removed_sweep(struct io *io)
{
    for (struct listener **at = &io->removed, *l; (l = *at);) {
        if (atomic_load(&l->connections)) {
            acceptors_run(io, l, evict_call);
            at = &l->next;
            continue;
        }
        acceptors_run(io, l, detach_call);
        *at = l->next;
        listener_free(l);
    }
}

void io_listeners_tend(struct io *io)
{
    pthread_mutex_lock(&io->listener_lock);
    for (uint32_t i = 0; io->is_running && i < io->listeners_n; i++)
        if (io->listeners[i]->awaits_address)
            listener_start_or_retry(io, io->listeners[i]);
    if (io->is_running)
        removed_sweep(io);
    pthread_mutex_unlock(&io->listener_lock);
}
