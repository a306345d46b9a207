/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_LISTENER_H
#define COVEY_IO_LISTENER_H

/* A place where clients connect: one address, and one listening socket on it for each worker, so that the
 * kernel spreads connections without anybody handing them on. What is limited for the whole listener is
 * counted in struct listener with atomics; what a worker does is in its own struct acceptor. */

#include "node/io/io.h"
#include "node/io/unix_socket.h"
#include "proto/base/list.h"

#include <event2/event_struct.h>
#include <stdatomic.h>

struct access;
struct certs;
struct worker;
struct listener;

/* Connections that have not sent their CONNECT wait in two lists, each in the order of its deadlines. */
enum acceptor_wait { WAIT_HANDSHAKE, WAIT_CONNECT, WAITS };

/* The listening sockets of one worker: what is configured, and beside 127.0.0.1 perhaps ::1. */
enum { DOORS = 2 };
struct doors {
    int fds[DOORS]; /* -1: none; the first one is there while the listener runs */
};

/* One worker's part of a listener, and its connections that are not yet the core's. */
struct acceptor {
    struct list link; /* of the worker's acceptors */
    struct listener *listener;
    struct worker *worker;
    struct event events[DOORS];
    struct doors doors;
    bool is_paused; /* until the next tick: descriptors or rate exhausted */
    bool is_fd_limit_told;
    struct list waiting[WAITS]; /* struct ioconn by u.bare.link */
    uint32_t waiting_n;
    uint32_t wait_ms[WAITS];
    _Atomic uint64_t accepted;
    _Atomic uint64_t refused[IO_REFUSALS];
    _Atomic uint64_t rate_pauses;
    _Atomic uint64_t shut_before_connect;
};

/* What a listener does with connections: never changed, a reload makes another one. Connections keep the one
 * that they were accepted with, those of the past are freed when nobody has them any more (reload.c). */
struct listener_conf {
    struct io_listener_conf c; /* complete */
    struct access *access;     /* NULL: for all addresses */
    struct access *proxies;    /* whose connections begin with a header; NULL: nobody's do */
    _Atomic uint32_t users;    /* connections */
    struct listener_conf *next;
};

struct listener {
    _Atomic(struct listener_conf *) conf; /* of new connections, see listener_conf() */
    const char *name;
    enum io_kind kind;
    struct io *io;
    struct certs *certs; /* of ssl and wss; else NULL */
    atomic_uint connections;
    _Atomic uint64_t rate_us;   /* when the next connection is in turn, see listener_rate_take() */
    struct acceptor *acceptors; /* one a worker */
    /* The rest belongs to whoever holds io's listener lock. */
    struct listener_conf *past; /* that connections may still have */
    struct listener *next;      /* of the removed ones */
    bool is_running;
    bool awaits_address; /* it is to run at its configured address; it may still run at its old one */
    bool is_moving;      /* while listeners move: others may take its address */
    int bind_error;      /* errno of the last attempt, or 0 */
    struct sockaddr_storage addrs[DOORS]; /* of its sockets, while it runs; family 0: none */
    char bind[IO_BIND_MAX];
    uint16_t port;
    struct unix_socket file; /* of IO_UNIX, while it runs */
};

static inline struct listener_conf *listener_conf(const struct listener *l)
{
    return atomic_load_explicit(&l->conf, memory_order_acquire);
}

struct listener_conf *listener_conf_new(const struct io_listener_conf *conf);
void listener_conf_free(struct listener_conf *lc); /* NULL is fine */

/* NULL: its certificates cannot be used; logged. */
struct listener *listener_new(struct io *io, const struct io_listener_conf *conf);
void listener_free(struct listener *l); /* NULL is fine */

/* Makes and binds sockets for n workers, logged when it cannot. The sockets listen already. A Unix socket
 * cannot be bound n times: there the workers share one, of which each has a descriptor; whoever is first
 * takes a connection.
 */
MUST_USE enum err listener_bind(struct listener *l, struct doors *doors, uint32_t n);
/* The steps of listener_bind(), for a listener at an IP address. The first two return 0 or an errno.
 * listener_probe() says whether the address is free, or held only by listeners that are moving, and keeps a
 * port that the system has chosen in addr. listener_listen() makes the sockets, and listener_bound() notes
 * that they are the listener's. */
int listener_probe(const struct io *io, struct sockaddr_storage *addr);
int listener_listen(const struct listener *l, const struct sockaddr_storage *addr, struct doors *doors,
                    uint32_t n);
void listener_bound(struct listener *l, const struct sockaddr_storage *addr, const struct doors *doors);
/* Notes why the configured address cannot be had, and logs a new cause. */
enum err listener_bind_failed(struct listener *l, int error);
/* Writes the configured address, or the path. */
void listener_address_format(char out[IO_BIND_MAX], const struct io_listener_conf *conf);
/* Writes the sentence for an errno of the configured address. */
void listener_fault_format(char out[IO_FAULT_MAX], const struct io_listener_conf *conf, int error);
/* What is left to do when the sockets are closed. */
void listener_unbind(struct listener *l);
void doors_close(struct doors *d);
/* One more connection within conn_rate_max? */
bool listener_rate_take(struct listener *l, uint64_t now_ms);

/* ---- on the worker's thread ----------------------------------------------------------------------- */

void acceptor_init(struct acceptor *a, struct listener *l, struct worker *w);
/* Takes up the listener's present time-outs, for those that come from now on. */
void acceptor_follow(struct acceptor *a);
void acceptor_open(struct acceptor *a, const struct doors *doors); /* takes the sockets */
void acceptor_close(struct acceptor *a);                           /* harmless when it is not open */
/* Accepts the connections that wait at its sockets, closes those, and takes the new ones. */
void acceptor_move(struct acceptor *a, const struct doors *doors);
/* Takes a connected Unix socket as if it had been accepted. */
void acceptor_adopt(struct acceptor *a, int fd);
/* Ends what has waited too long and goes on after a pause. */
void acceptor_on_tick(struct acceptor *a);
/* Ends everything that waits. */
void acceptor_drop_waiting(struct acceptor *a);

#endif
