/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/listener.h"

#include "node/io/access.h"
#include "node/io/io_private.h"
#include "node/io/transport_proxy.h"
#include "node/io/transport_tls.h"
#include "node/io/transport_ws.h"
#include "node/limits/limits.h"
#include "node/watch/fleet_watch.h"
#include "proto/base/check.h"

#include <arpa/inet.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <unistd.h>

/* A TLS handshake takes as long as many packets. */
enum { ACCEPTS_A_TURN = 64, ACCEPTS_A_TURN_TLS = 8 };

/* ---- who it is ------------------------------------------------------------------------------------- */

/* inet_ntop() formats with printf, which is felt when clients come by the ten thousand a second. */
static void format_v4(char *out, const uint8_t a[4])
{
    for (int i = 0; i < 4; i++) {
        unsigned v = a[i];
        if (v >= 100)
            *out++ = (char)('0' + v / 100);
        if (v >= 10)
            *out++ = (char)('0' + v / 10 % 10);
        *out++ = (char)('0' + v % 10);
        *out++ = i < 3 ? '.' : '\0';
    }
}

static void peer_set(struct conn_peer *peer, const struct sockaddr_storage *addr)
{
    if (addr->ss_family == AF_UNIX) {
        memcpy(peer->address, "unix", sizeof "unix");
    } else if (addr->ss_family == AF_INET6) {
        const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)addr;
        peer->port = ntohs(in6->sin6_port);
        if (IN6_IS_ADDR_V4MAPPED(&in6->sin6_addr))
            format_v4(peer->address, in6->sin6_addr.s6_addr + 12);
        else
            inet_ntop(AF_INET6, &in6->sin6_addr, peer->address, sizeof peer->address);
    } else {
        const struct sockaddr_in *in = (const struct sockaddr_in *)addr;
        peer->port = ntohs(in->sin_port);
        format_v4(peer->address, (const uint8_t *)&in->sin_addr);
    }
}

/* The filters of this kind of listener; false: no memory. */
static bool stack_new(struct acceptor *a, const struct listener_conf *lc, int fd, struct transport **top)
{
    const struct listener *l = a->listener;
    struct transport *t = NULL;

    *top = NULL;
    if (lc->proxies && !(t = transport_proxy_new(fd)))
        return false;
    if (l->kind == IO_SSL || l->kind == IO_WSS) {
        struct transport *tls = transport_tls_new(l->certs, fd, t);
        if (!tls) {
            transport_free(t, &a->worker->env);
            return false;
        }
        t = tls;
    }
    if (l->kind == IO_WS || l->kind == IO_WSS) {
        *top = transport_ws_new(&lc->c.ws, fd, t);
        if (!*top)
            transport_free(t, &a->worker->env);
        return *top != NULL;
    }
    *top = t;
    return true;
}

/* ---- accepting ------------------------------------------------------------------------------------- */

static void refuse(struct acceptor *a, int fd, enum io_refusal why)
{
    counter_add(&a->refused[why], 1);
    if (fd >= 0)
        close(fd);
}

/* The listener's settings refuse the connection, which may be that of a known device. */
static void peer_refuse(struct acceptor *a, int fd, const struct conn_peer *peer, enum io_refusal why)
{
    const char *text = why == IO_REFUSED_CONNECTIONS_MAX ? "The listener has reached max_connections"
                       : why == IO_REFUSED_ADDRESS_LIMIT ? "The address has reached its limit of connections"
                                                         : "The listener does not admit this address";
    fleet_watch_on_blocked(a->worker->shard, listener_conf(a->listener)->c.settings, peer->address, text);
    refuse(a, fd, why);
}

static void half_open_make_room(struct acceptor *a)
{
    for (int i = 0; i < WAITS && a->waiting_n >= listener_conf(a->listener)->c.half_open_max; i++) {
        if (!list_is_empty(&a->waiting[i])) {
            counter_add(&a->refused[IO_REFUSED_HALF_OPEN], 1);
            ioconn_cut(container_of(a->waiting[i].next, struct ioconn, u.bare.link));
        }
    }
}

/* Whose process it is: the system knows it for sure. */
static void log_process(struct acceptor *a, int fd)
{
    struct ucred who;
    socklen_t n = sizeof who;

    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &n) == 0)
        LOG(a->worker->io->log, LOG_INFO, "listener accepted name=%s pid=%ld uid=%lu gid=%lu",
            a->listener->name, (long)who.pid, (unsigned long)who.uid, (unsigned long)who.gid);
}

/* The PROXY header has named the client. */
static bool on_proxy_source(void *ioconn, const char *address)
{
    struct ioconn *ic = ioconn;

    if (limits_address_enter(ic->worker->shard, address, NULL, &ic->address_usage))
        return true;
    refuse(ic->acceptor, -1, IO_REFUSED_ADDRESS_LIMIT);
    return false;
}

/* Takes one of the listener's connections. NULL: refused, and fd is closed. */
static struct ioconn *connection_open(struct acceptor *a, struct listener_conf *lc, int fd,
                                      const struct conn_peer *peer)
{
    struct listener *l = a->listener;
    struct transport *transport;
    struct ioconn *ic;

    if (atomic_fetch_add_explicit(&l->connections, 1, memory_order_relaxed) >= lc->c.connections_max &&
        lc->c.connections_max) {
        atomic_fetch_sub_explicit(&l->connections, 1, memory_order_relaxed);
        peer_refuse(a, fd, peer, IO_REFUSED_CONNECTIONS_MAX);
        return NULL;
    }
    half_open_make_room(a);
    if (l->kind == IO_UNIX)
        log_process(a, fd);
    ic = stack_new(a, lc, fd, &transport) ? ioconn_new(a, lc, fd, peer, transport) : NULL;
    if (!ic) {
        atomic_fetch_sub_explicit(&l->connections, 1, memory_order_relaxed);
        refuse(a, fd, IO_REFUSED_MEMORY);
        return NULL;
    }
    return ic;
}

static void admit(struct acceptor *a, int fd, const struct sockaddr_storage *addr)
{
    struct listener_conf *lc = listener_conf(a->listener);
    struct conn_peer peer = {.port = 0};
    const bool is_limited = lc->c.settings->limits[LIMIT_ADDRESS].is_on;
    struct usage *usage = NULL;
    uint8_t ip[16];
    struct ioconn *ic;

    peer_set(&peer, addr);
    if (!access_allows(lc->access, addr) || !access_allows(lc->proxies, addr)) {
        peer_refuse(a, fd, &peer, access_allows(lc->access, addr) ? IO_REFUSED_PROXY : IO_REFUSED_ADDRESS);
        return;
    }
    if (unlikely(a->worker->is_critical || a->worker->io->memory.use->level == MEMORY_EXHAUSTED)) {
        refuse(a, fd, IO_REFUSED_OVERLOAD);
        return;
    }
    if (unlikely(is_limited) && !lc->proxies &&
        !limits_address_enter(a->worker->shard, peer.address, access_ip_of(addr, ip) ? ip : NULL, &usage)) {
        peer_refuse(a, fd, &peer, IO_REFUSED_ADDRESS_LIMIT);
        return;
    }
    ic = connection_open(a, lc, fd, &peer);
    if (!ic) {
        limits_address_leave(usage);
        return;
    }
    if (unlikely(is_limited)) {
        ic->address_usage = usage;
        if (lc->proxies)
            transport_proxy_guard(ic->transport, on_proxy_source, ic);
    }
    counter_add(&a->accepted, 1);
    /* The first packet is often here already. Then this connection needs no event for it, and none at all on
     * this worker when its home is another. */
    ioconn_read(ic);
}

void acceptor_adopt(struct acceptor *a, int fd)
{
    admit(a, fd, &(struct sockaddr_storage){.ss_family = AF_UNIX});
}

static void door_watch(struct acceptor *a, int i)
{
    event_add(&a->events[i], NULL);
    if (!sockets_wake_by(&a->worker->sockets, a->doors.fds[i], SOCKETS_LEVEL))
        LOG(a->worker->io->log, LOG_ERROR, "listener watch_failed name=%s", a->listener->name);
}

static void resume_accepting(struct acceptor *a)
{
    a->is_paused = false;
    for (int i = 0; i < DOORS; i++)
        if (a->doors.fds[i] >= 0)
            door_watch(a, i);
}

static void pause_accepting(struct acceptor *a)
{
    for (int i = 0; i < DOORS; i++) {
        if (a->doors.fds[i] < 0)
            continue;
        event_del(&a->events[i]);
        sockets_let_go(&a->worker->sockets, a->doors.fds[i]);
    }
    a->is_paused = true;
}

/* No descriptors are left. One connection is taken with the reserve and closed, so that its client knows; the
 * others wait in the backlog until the next tick. */
static void on_fd_limit(struct acceptor *a, int fd)
{
    struct worker *w = a->worker;

    if (!a->is_fd_limit_told)
        LOG(w->io->log, LOG_ERROR, "listener no_descriptors name=%s connections=%u", a->listener->name,
            atomic_load(&a->listener->connections));
    a->is_fd_limit_told = true;
    if (w->fd_reserve >= 0) {
        close(w->fd_reserve);
        refuse(a, accept4(fd, NULL, NULL, SOCK_CLOEXEC), IO_REFUSED_DESCRIPTORS);
        w->fd_reserve = open("/dev/null", O_RDONLY | O_CLOEXEC);
    }
    pause_accepting(a);
}

/* Accepts up to `left` connections. */
static void connections_accept(struct acceptor *a, int fd, int left)
{
    if (unlikely(a->worker->io->defers_accept)) {
        pause_accepting(a);
        return;
    }
    while (left-- > 0) {
        struct sockaddr_storage addr;
        socklen_t n = sizeof addr;
        int client;

        if (!listener_rate_take(a->listener, a->worker->now_ms)) {
            counter_add(&a->rate_pauses, 1);
            pause_accepting(a);
            return;
        }
        client = accept4(fd, (struct sockaddr *)&addr, &n, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (client < 0) {
            if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)
                on_fd_limit(a, fd);
            /* Others mean that this client has gone, or that there is none. */
            return;
        }
        a->is_fd_limit_told = false;
        admit(a, client, &addr);
    }
}

static void on_accept_event(evutil_socket_t fd, short what, void *arg)
{
    struct acceptor *a = arg;

    (void)what;
    worker_enter(a->worker);
    connections_accept(a, fd, a->listener->certs ? ACCEPTS_A_TURN_TLS : ACCEPTS_A_TURN);
}

/* ---- life ------------------------------------------------------------------------------------------ */

struct usage *io_address_usage(const struct conn *c)
{
    return ((const struct ioconn *)(const void *)c)->address_usage; /* c is its first member */
}

void acceptor_init(struct acceptor *a, struct listener *l, struct worker *w)
{
    a->listener = l;
    a->worker = w;
    for (int i = 0; i < DOORS; i++)
        a->doors.fds[i] = -1;
    for (int i = 0; i < WAITS; i++)
        list_init(&a->waiting[i]);
    acceptor_follow(a);
}

void acceptor_follow(struct acceptor *a)
{
    const struct io_listener_conf *c = &listener_conf(a->listener)->c;
    uint32_t idle_ms = c->settings->idle_timeout_ms;

    a->wait_ms[WAIT_HANDSHAKE] = a->listener->certs  ? c->tls.handshake_timeout_ms
                                 : c->kind == IO_TCP ? c->proxy_timeout_ms
                                                     : idle_ms;
    a->wait_ms[WAIT_CONNECT] = idle_ms;
}

void acceptor_open(struct acceptor *a, const struct doors *doors)
{
    CHECK(a->doors.fds[0] < 0);
    a->doors = *doors;
    for (int i = 0; i < DOORS; i++)
        if (doors->fds[i] >= 0)
            event_assign(&a->events[i], a->worker->base, doors->fds[i], EV_READ | EV_PERSIST, on_accept_event,
                         a);
    resume_accepting(a);
}

void acceptor_close(struct acceptor *a)
{
    pause_accepting(a);
    doors_close(&a->doors);
    a->is_paused = false;
}

void acceptor_move(struct acceptor *a, const struct doors *doors)
{
    for (int i = 0; i < DOORS; i++)
        if (a->doors.fds[i] >= 0 && !a->is_paused)
            connections_accept(a, a->doors.fds[i], listener_conf(a->listener)->c.backlog);
    acceptor_close(a);
    acceptor_open(a, doors);
}

/* MQTT wants servers to end a connection whose CONNECT does not come within a reasonable time (5.0, 3.1.4).
 */
static void give_up(struct acceptor *a, struct ioconn *ic, enum acceptor_wait list)
{
    struct transport_env *env = &a->worker->env;
    const struct listener *l = a->listener;

    env->fault = list == WAIT_HANDSHAKE ? TRANSPORT_FAULT_HANDSHAKE_TIMEOUT : TRANSPORT_FAULT_CONNECT_TIMEOUT;
    env->fault_text = list == WAIT_CONNECT ? "see mqtt.idle_timeout"
                      : l->certs           ? "see ssl_options.handshake_timeout"
                      : l->kind == IO_TCP  ? "see proxy_protocol_timeout"
                                           : "see mqtt.idle_timeout";
    worker_count_fault(a->worker, ic, &ic->u.bare.peer, env->fault);
    ioconn_cut(ic);
}

void acceptor_on_tick(struct acceptor *a)
{
    if (a->is_paused) {
        resume_accepting(a);
        if (a->worker->fd_reserve < 0)
            a->worker->fd_reserve = open("/dev/null", O_RDONLY | O_CLOEXEC);
    }
    for (int i = 0; i < WAITS; i++) {
        while (!list_is_empty(&a->waiting[i])) {
            struct ioconn *ic = container_of(a->waiting[i].next, struct ioconn, u.bare.link);
            if (!worker_is_past(a->worker, ic->deadline_ms))
                break;
            give_up(a, ic, (enum acceptor_wait)i);
        }
    }
}

void acceptor_drop_waiting(struct acceptor *a)
{
    for (int i = 0; i < WAITS; i++)
        while (!list_is_empty(&a->waiting[i]))
            ioconn_cut(container_of(a->waiting[i].next, struct ioconn, u.bare.link));
}
