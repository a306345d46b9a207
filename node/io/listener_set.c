/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/drain.h"
#include "node/io/io_private.h"
#include "node/io/listen_address.h"
#include "node/mail/latch.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Starts, stops, moves, adds and removes listeners while the workers run. */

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
        acceptor_move(c->acceptor, &c->doors);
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

/* Hands the sockets to the workers, in place of those that they have. */
static void listener_open(struct io *io, struct listener *l, const struct doors *doors)
{
    struct everywhere_call calls[NODE_SHARDS_MAX] = {0};

    for (uint32_t i = 0; i < io->workers_n; i++) {
        calls[i].acceptor = &l->acceptors[i];
        calls[i].doors = doors[i];
    }
    everywhere_run(io, calls, open_call);
    LOG(io->log, LOG_NOTICE, "listener %s name=%s address=%s", l->is_running ? "moved" : "started", l->name,
        l->bind);
    l->is_running = true;
    l->awaits_address = false;
}

static enum err listener_start(struct io *io, struct listener *l)
{
    struct doors doors[NODE_SHARDS_MAX];
    const enum err e = l->is_running ? ERR_EXISTS : listener_bind(l, doors, io->workers_n);

    if (e == OK)
        listener_open(io, l, doors);
    return e;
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

/* ---- moving ---------------------------------------------------------------------------------------- */

struct listener_move {
    struct listener *listener;
    struct sockaddr_storage addr;
    struct doors doors[NODE_SHARDS_MAX];
};

/* Makes the sockets of all moves, or of none. Returns n, or the place of a move that has failed. All
 * addresses are probed first, because clients may connect as soon as a socket listens. */
static size_t moves_listen(struct io *io, struct listener_move *moves, size_t n)
{
    size_t at = 0, listening = 0;
    int error = 0;

    while (at < n && !(error = listener_probe(io, &moves[at].addr)))
        at++;
    for (; !error && listening < n; listening++) {
        at = listening;
        error = listener_listen(moves[at].listener, &moves[at].addr, moves[at].doors, io->workers_n);
    }
    if (!error)
        return n;
    while (listening--)
        for (uint32_t i = 0; i < io->workers_n; i++)
            doors_close(&moves[listening].doors[i]);
    listener_bind_failed(moves[at].listener, error);
    return at;
}

/* The listeners move together, so that two can swap their ports. One that cannot move keeps its address,
 * which the others then cannot have. */
static void listeners_move(struct io *io)
{
    struct listener_move *moves = NULL;
    size_t n = 0;

    for (uint32_t i = 0; i < io->listeners_n; i++) {
        struct listener *l = io->listeners[i];
        if (!l->awaits_address || !l->is_running)
            continue;
        l->is_moving = true;
        moves = mem_realloc(moves, (n + 1) * sizeof *moves);
        moves[n++] = (struct listener_move){.listener = l, .addr = listener_conf(l)->c.addr};
    }
    for (size_t failed; (failed = moves_listen(io, moves, n)) < n; moves[failed] = moves[--n])
        moves[failed].listener->is_moving = false;
    for (size_t i = 0; i < n; i++) {
        listener_bound(moves[i].listener, &moves[i].addr, moves[i].doors);
        listener_open(io, moves[i].listener, moves[i].doors);
        moves[i].listener->is_moving = false;
    }
    free(moves);
}

/* Listeners start last: one may take the address that another one gives up. */
void listeners_open_awaited(struct io *io)
{
    listeners_move(io);
    for (uint32_t i = 0; i < io->listeners_n; i++)
        if (io->listeners[i]->awaits_address && !io->listeners[i]->is_running)
            listener_start(io, io->listeners[i]);
}

const char *io_listener_try(struct io *io, const char *name, struct sockaddr_storage addr)
{
    struct listener *l = io_listener_find(io, name);

    pthread_mutex_lock(&io->listener_lock);
    if (l)
        l->is_moving = true;
    const int error = listener_probe(io, &addr);
    if (l)
        l->is_moving = false;
    pthread_mutex_unlock(&io->listener_lock);
    if (!error && listen_address_is_broadcast((const struct sockaddr *)&addr))
        return listen_address_fault(EADDRNOTAVAIL);
    return error ? listen_address_fault(error) : NULL;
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
    if (io->is_running) {
        listeners_open_awaited(io);
        removed_sweep(io);
    }
    pthread_mutex_unlock(&io->listener_lock);
}
