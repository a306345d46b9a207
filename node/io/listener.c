/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/listener.h"

#include "node/io/access.h"
#include "node/io/tls/certs.h"
#include "node/io/io_private.h"
#include "node/io/listen_address.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { BACKLOG = 1024, HALF_OPEN_MAX = 20000, HANDSHAKE_MS = 15000 };

const char *io_refusal_name(enum io_refusal r)
{
    static const char *const names[IO_REFUSALS] = {
        [IO_REFUSED_CONNECTIONS_MAX] = "connections_max",
        [IO_REFUSED_DESCRIPTORS] = "descriptors",
        [IO_REFUSED_HALF_OPEN] = "half_open",
        [IO_REFUSED_MEMORY] = "memory",
        [IO_REFUSED_OVERLOAD] = "overload",
        [IO_REFUSED_ADDRESS] = "address",
        [IO_REFUSED_PROXY] = "proxy",
        [IO_REFUSED_ADDRESS_LIMIT] = "address_limit",
    };
    CHECK((unsigned)r < IO_REFUSALS);
    return names[r];
}

struct listener_conf *listener_conf_new(const struct io_listener_conf *conf)
{
    struct listener_conf *lc = mem_zalloc(sizeof *lc);

    lc->c = *conf;
    if (!lc->c.backlog)
        lc->c.backlog = BACKLOG;
    if (!lc->c.half_open_max)
        lc->c.half_open_max = HALF_OPEN_MAX;
    if (!lc->c.tls.handshake_timeout_ms)
        lc->c.tls.handshake_timeout_ms = HANDSHAKE_MS;
    if (!lc->c.ws.frame_bytes_max)
        lc->c.ws.frame_bytes_max = (uint64_t)conf->settings->packet_size_max + 16;
    lc->access = access_new(conf->access_rules, conf->access_rules_n);
    lc->proxies = access_new_nets(conf->proxies, conf->proxies_n);
    return lc;
}

void listener_conf_free(struct listener_conf *lc)
{
    if (!lc)
        return;
    free(lc->access);
    free(lc->proxies);
    free(lc);
}

struct listener *listener_new(struct io *io, const struct io_listener_conf *conf)
{
    struct listener *l = mem_zalloc(sizeof *l);
    struct listener_conf *lc = listener_conf_new(conf);

    atomic_init(&l->conf, lc);
    l->name = conf->name;
    l->kind = conf->kind;
    l->io = io;
    if (conf->is_enabled)
        listener_address_format(l->bind, conf);
    if ((conf->kind == IO_SSL || conf->kind == IO_WSS) &&
        certs_new(&l->certs, conf->name, &lc->c.tls, io->log) != OK) {
        listener_free(l);
        return NULL;
    }
    l->acceptors = mem_zalloc(io->workers_n * sizeof *l->acceptors);
    for (uint32_t i = 0; i < io->workers_n; i++)
        acceptor_init(&l->acceptors[i], l, &io->workers[i]);
    return l;
}

void listener_free(struct listener *l)
{
    if (!l)
        return;
    certs_free(l->certs);
    while (l->past) {
        struct listener_conf *lc = l->past;
        l->past = lc->next;
        listener_conf_free(lc);
    }
    listener_conf_free(listener_conf(l));
    free(l->acceptors);
    free(l);
}

/* ---- sockets --------------------------------------------------------------------------------------- */

static socklen_t addr_len(const struct sockaddr_storage *a)
{
    return a->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
}

static int close_failed(int fd)
{
    int error = errno;

    close(fd);
    errno = error;
    return -1;
}

/* A socket that is bound to addr, or -1 with errno. */
static int bind_at(const struct sockaddr_storage *addr, bool reuse_port)
{
    int on = 1, off = 0;
    int fd = socket(addr->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return -1;
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        (reuse_port && setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) != 0) ||
        (addr->ss_family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) != 0) ||
        bind(fd, (const struct sockaddr *)addr, addr_len(addr)) != 0)
        return close_failed(fd);
    return fd;
}

/* A socket that listens at addr, or -1 with errno. SO_REUSEPORT lets the workers share the address, and lets
 * a listener that moves open it beside its old sockets. */
static int listen_at(const struct listener *l, const struct sockaddr_storage *addr)
{
    const struct io_listener_conf *c = &listener_conf(l)->c;
    int fd = bind_at(addr, true), no_delay = !c->has_nagle;

    /* Accepted sockets inherit TCP_NODELAY, which saves a call for each. */
    if (fd >= 0 && (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &no_delay, sizeof no_delay) != 0 ||
                    listen(fd, c->backlog) != 0))
        return close_failed(fd);
    return fd;
}

void listener_address_format(char out[IO_BIND_MAX], const struct io_listener_conf *conf)
{
    if (conf->kind == IO_UNIX)
        snprintf(out, IO_BIND_MAX, "%s", conf->file.path);
    else
        listen_address_format(out, IO_BIND_MAX, (const struct sockaddr *)&conf->addr);
}

void listener_fault_format(char out[IO_FAULT_MAX], const struct io_listener_conf *conf, int error)
{
    char address[IO_BIND_MAX];

    listener_address_format(address, conf);
    snprintf(out, IO_FAULT_MAX, "cannot listen on %s: %s", address,
             conf->kind == IO_UNIX ? unix_socket_fault(error) : listen_address_fault(error));
}

/* The socket does not listen: closing it would reset the clients in its backlog. Returns 0 or errno, and
 * keeps a port that the system has chosen in addr. */
static int address_probe(struct sockaddr_storage *addr, bool reuse_port)
{
    socklen_t n = sizeof *addr;
    int fd = bind_at(addr, reuse_port);

    if (fd < 0)
        return errno;
    CHECK(getsockname(fd, (struct sockaddr *)addr, &n) == 0);
    close(fd);
    return 0;
}

/* Finds the addresses of this node's sockets that overlap addr. Returns how many there are, or 0 if one of
 * them stays. */
static size_t holders_find(const struct io *io, const struct sockaddr *addr, struct sockaddr_storage *out)
{
    size_t n = 0;

    for (uint32_t i = 0; i < io->listeners_n; i++) {
        const struct listener *l = io->listeners[i];
        for (const struct sockaddr_storage *held = l->addrs; l->is_running && held < l->addrs + DOORS;
             held++) {
            if (!held->ss_family || !listen_addresses_overlap((const struct sockaddr *)held, addr))
                continue;
            if (!l->is_moving)
                return 0;
            out[n++] = *held;
        }
    }
    return n;
}

/* With SO_REUSEPORT a second broker of the same user would share the port unnoticed. So the first probe goes
 * without it. If the node's own sockets make that one fail, the kernel's tables show such a broker. */
int listener_probe(const struct io *io, struct sockaddr_storage *addr)
{
    int error = address_probe(addr, false);

    if (error != EADDRINUSE)
        return error;
    struct sockaddr_storage *own = mem_alloc(sizeof *own * DOORS * io->listeners_n);
    const size_t n = holders_find(io, (const struct sockaddr *)addr, own);
    if (n && !listen_address_has_rival((const struct sockaddr *)addr, own, n))
        error = address_probe(addr, true);
    free(own);
    return error;
}

void doors_close(struct doors *d)
{
    for (int i = 0; i < DOORS; i++) {
        if (d->fds[i] >= 0)
            close(d->fds[i]);
        d->fds[i] = -1;
    }
}

/* The sockets at addr, of all workers. 0, or errno, and there are none. */
static int door_open(const struct listener *l, const struct sockaddr_storage *addr, struct doors *doors,
                     uint32_t n, int at)
{
    for (uint32_t i = 0; i < n; i++) {
        int fd = doors[i].fds[at] = listen_at(l, addr);
        if (fd >= 0)
            continue;
        int error = errno;
        while (i--) {
            close(doors[i].fds[at]);
            doors[i].fds[at] = -1;
        }
        return error;
    }
    return 0;
}

static struct sockaddr_storage ipv6_loopback_beside(const struct sockaddr_storage *first)
{
    struct sockaddr_storage addr = {0};
    struct sockaddr_in6 *in6 = (struct sockaddr_in6 *)&addr;

    in6->sin6_family = AF_INET6;
    in6->sin6_port = htons(listen_address_port((const struct sockaddr *)first));
    in6->sin6_addr = in6addr_loopback;
    return addr;
}

/* For clients that take the first address of "localhost" and no other. That there is none, or that it is
 * taken, is no reason not to start. */
static void localhost_open(const struct listener *l, struct sockaddr_storage addr, struct doors *doors,
                           uint32_t n)
{
    int error = listener_probe(l->io, &addr);
    if (!error)
        error = door_open(l, &addr, doors, n, 1);
    if (error)
        LOG(l->io->log, LOG_INFO, "listener not_at_ipv6 name=%s address=[::1]:%u error=\"%s\"", l->name,
            listen_address_port((const struct sockaddr *)&addr), strerror(error));
}

int listener_listen(const struct listener *l, const struct sockaddr_storage *addr, struct doors *doors,
                    uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        doors[i] = (struct doors){{-1, -1}};
    int error = door_open(l, addr, doors, n, 0);
    if (!error && listener_conf(l)->c.is_localhost)
        localhost_open(l, ipv6_loopback_beside(addr), doors, n);
    return error;
}

void listener_bound(struct listener *l, const struct sockaddr_storage *addr, const struct doors *doors)
{
    l->addrs[0] = *addr;
    l->addrs[1] = doors->fds[1] >= 0 ? ipv6_loopback_beside(addr) : (struct sockaddr_storage){0};
    l->port = listen_address_port((const struct sockaddr *)addr);
    listen_address_format(l->bind, sizeof l->bind, (const struct sockaddr *)addr);
}

enum err listener_bind_failed(struct listener *l, int error)
{
    char address[IO_BIND_MAX];
    const bool is_unix = l->kind == IO_UNIX;

    listener_address_format(address, &listener_conf(l)->c);
    if (!l->is_running)
        memcpy(l->bind, address, sizeof l->bind);
    if (!l->awaits_address || error != l->bind_error)
        LOG(l->io->log, LOG_ERROR, "listener bind_failed name=%s %s=%s error=\"%s\"", l->name,
            is_unix ? "path" : "address", address, is_unix ? unix_socket_fault(error) : strerror(error));
    l->bind_error = error;
    return is_unix && error == EEXIST ? ERR_EXISTS : err_of_bind(error);
}

static enum err bind_unix(struct listener *l, struct doors *doors, uint32_t n)
{
    const struct io_listener_conf *c = &listener_conf(l)->c;
    int error = unix_socket_listen(&l->file, &(struct unix_socket_conf){.path = c->file.path,
                                                                        .mode = (mode_t)c->file.mode,
                                                                        .group = c->file.group,
                                                                        .backlog = c->backlog});

    snprintf(l->bind, sizeof l->bind, "%s", c->file.path);
    for (uint32_t i = 0; i < n; i++)
        doors[i] = (struct doors){{-1, -1}};
    doors[0].fds[0] = l->file.fd;
    for (uint32_t i = 1; !error && i < n; i++) {
        doors[i].fds[0] = fcntl(doors[0].fds[0], F_DUPFD_CLOEXEC, 0);
        if (doors[i].fds[0] >= 0)
            continue;
        error = errno;
        while (i--)
            close(doors[i].fds[0]);
        unix_socket_remove(&l->file, c->file.path);
    }
    return error ? listener_bind_failed(l, error) : OK;
}

void listener_unbind(struct listener *l)
{
    if (l->is_running && l->kind == IO_UNIX)
        unix_socket_remove(&l->file, l->bind);
    l->is_running = false;
}

enum err listener_bind(struct listener *l, struct doors *doors, uint32_t n)
{
    struct sockaddr_storage addr = listener_conf(l)->c.addr;

    if (l->kind == IO_UNIX)
        return bind_unix(l, doors, n);
    int error = listener_probe(l->io, &addr);
    if (!error)
        error = listener_listen(l, &addr, doors, n);
    if (error)
        return listener_bind_failed(l, error);
    listener_bound(l, &addr, doors);
    return OK;
}

/* ---- limits ---------------------------------------------------------------------------------------- */

/* The time at which the next connection is in turn moves on by one interval with each; up to a tenth of a
 * second of them may come at once. */
bool listener_rate_take(struct listener *l, uint64_t now_ms)
{
    uint64_t now_us = now_ms * 1000;
    uint64_t old = atomic_load_explicit(&l->rate_us, memory_order_relaxed);
    uint32_t rate_max = listener_conf(l)->c.conn_rate_max;
    uint64_t next;

    if (!rate_max)
        return true;
    do {
        if (old > now_us + 100000)
            return false;
        next = (old > now_us ? old : now_us) + 1000000 / rate_max;
    } while (!atomic_compare_exchange_weak(&l->rate_us, &old, next));
    return true;
}
