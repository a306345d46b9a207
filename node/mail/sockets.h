/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MAIL_SOCKETS_H
#define COVEY_MAIL_SOCKETS_H

/* The sockets of a worker's connections: one epoll set, in which the worker waits. libevent's loop has what
 * is rare, timers and listening sockets; it is run when one of these is due. So a connection costs no struct
 * event, which with what libevent notes of a descriptor is 170 bytes, and ready sockets are worked off
 * without a queue between. Level-triggered: who is not read this time comes again, behind the others. */

#include "proto/base/err.h"

#include <stdint.h>
#include <sys/epoll.h>

enum { SOCKETS_READ = EPOLLIN, SOCKETS_WRITE = EPOLLOUT, SOCKETS_ONCE = EPOLLONESHOT };
enum { SOCKETS_A_TURN = 1024 };

struct sockets {
    int set;          /* -1: none */
    uint32_t at, n;   /* of these, while they are worked off */
    uint64_t changes; /* calls of sockets_watch() */
    struct epoll_event came[SOCKETS_A_TURN];
};

/* ERR_LIMIT: no descriptors. */
MUST_USE enum err sockets_init(struct sockets *s);
void sockets_fini(struct sockets *s); /* harmless when it was not made */

/* What the connection's socket was watched for, and is from now on: SOCKETS_READ, SOCKETS_WRITE, both or 0.
 * False: the kernel refuses it, for lack of memory. */
bool sockets_watch(struct sockets *s, void *conn, int fd, uint32_t was, uint32_t what);
/* A descriptor that only ends the wait. SOCKETS_EDGE: each time that something comes; else as long as it is
 * ready, until it is let go, and libevent's loop has it as well. */
enum sockets_edge { SOCKETS_LEVEL, SOCKETS_EDGE };
bool sockets_wake_by(struct sockets *s, int fd, enum sockets_edge edge);
void sockets_let_go(struct sockets *s, int fd);
/* Adds another set, which is not watched yet. False: the kernel refuses it. */
bool sockets_nest(struct sockets *s, const struct sockets *inner);
/* With SOCKETS_READ, a ready socket of `inner` ends the wait of `s`; with 0 it does not. With SOCKETS_ONCE
 * too, it ends only one wait. Any thread. */
void sockets_nested_watch(struct sockets *s, const struct sockets *inner, uint32_t what);
/* Waits until the inner set is ready (true) or another descriptor (false). Several threads may wait. */
bool sockets_nested_wait(const struct sockets *s);

/* Waits up to wait_ms and calls fn for each connection that is ready, with SOCKETS_READ, SOCKETS_WRITE or
 * both. What else there is to do, a bit each: SOCKETS_LOOP for libevent's loop, also when the time is over;
 * SOCKETS_CAME: by a descriptor that was watched with SOCKETS_EDGE; SOCKETS_NESTED: the inner set is ready.
 */
enum { SOCKETS_LOOP = 1, SOCKETS_CAME = 2, SOCKETS_NESTED = 4 };
uint32_t sockets_run(struct sockets *s, int wait_ms, void (*fn)(void *conn, uint32_t what));
/* The two halves of sockets_run(). Another thread may call sockets_watch() during the first, which returns -1
 * when the time is over. Without fn, the second skips the connections. */
int sockets_wait(struct sockets *s, int wait_ms);
uint32_t sockets_dispatch(struct sockets *s, int ready_n, void (*fn)(void *conn, uint32_t what));

#endif
