/* SPDX-License-Identifier: Apache-2.0 */
/*
 * covey-floor: the least that relaying MQTT over libevent can cost. One thread, plain events, one shared
 * receive buffer, one send per connection with something to say at the end of a loop turn. It has exact
 * topics and QoS 0 and 1, and copies bytes as they came. It keeps no session and repeats no message.
 */
#include "bench/floor/relay.h"
#include "bench/floor/tls_server.h"

#include <event2/event.h>
#include <event2/event_struct.h>

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct floor {
    struct event_base *base;
    struct event accept, accept_tls, interrupt, terminate;
    struct relay relay;
};

struct floor_conn {
    struct relay_conn conn; /* first: the relay's pointers are pointers to this */
    struct event read;
    struct event *write; /* made at the first EAGAIN */
    struct ssl_st *ssl;  /* NULL: plain TCP */
    bool is_blocked;
};

static void conn_free(struct floor_conn *c)
{
    int fd = event_get_fd(&c->read);
    conn_fini(&c->conn);
    event_del(&c->read);
    if (c->write)
        event_free(c->write);
    tls_server_close(c->ssl);
    close(fd);
    free(c);
}

static void conn_on_writable(evutil_socket_t fd, short what, void *arg)
{
    struct floor_conn *c = arg;
    (void)fd, (void)what;
    c->is_blocked = false;
    conn_mark(&c->conn);
}

static void conn_flush(struct floor_conn *fc)
{
    struct relay_conn *c = &fc->conn;
    int fd = event_get_fd(&fc->read);
    while (c->out_off < c->out_len) {
        ssize_t n = tls_server_send(fc->ssl, fd, c->out + c->out_off, c->out_len - c->out_off);
        if (n < 0 && errno == EAGAIN) {
            if (!fc->write)
                fc->write = event_new(event_get_base(&fc->read), fd, EV_WRITE, conn_on_writable, fc);
            fc->is_blocked = true;
            event_add(fc->write, NULL);
            return;
        }
        if (n < 0) {
            c->is_dead = true;
            return;
        }
        c->out_off += (uint32_t)n;
    }
    c->out_len = c->out_off = 0;
}

static void floor_flush(struct floor *f)
{
    struct floor_conn *c;
    while ((c = (struct floor_conn *)relay_dirty_take(&f->relay))) {
        if (!c->conn.is_dead && !c->is_blocked)
            conn_flush(c);
        if (c->conn.is_dead)
            conn_free(c);
    }
}

static void conn_on_readable(evutil_socket_t fd, short what, void *arg)
{
    struct floor_conn *fc = arg;
    struct relay_conn *c = &fc->conn;
    (void)what;
    ssize_t n = tls_server_recv(fc->ssl, fd, conn_input(c), SCRATCH_BYTES - c->tail_len);
    if (n > 0)
        conn_feed(c, (size_t)n);
    else if (n == 0 || errno != EAGAIN)
        conn_kill(c);
}

static void floor_on_accept(evutil_socket_t fd, short what, void *arg)
{
    struct floor *f = arg;
    (void)what;
    int conn_fd = accept4(fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (conn_fd < 0)
        return;
    struct floor_conn *c = relay_alloc(NULL, sizeof(*c));
    memset(c, 0, sizeof(*c));
    c->conn.relay = &f->relay;
    c->ssl = fd == f->relay.listener ? NULL : tls_server_open(conn_fd);
    event_assign(&c->read, f->base, conn_fd, EV_READ | EV_PERSIST, conn_on_readable, c);
    event_add(&c->read, NULL);
}

static void floor_on_signal(evutil_socket_t sig, short what, void *arg)
{
    struct floor *f = arg;
    (void)sig, (void)what;
    event_base_loopbreak(f->base);
}

static void floor_listen_tls(struct floor *f, const char *port, const char *certfile, const char *keyfile)
{
    tls_server_init(certfile, keyfile);
    event_assign(&f->accept_tls, f->base, relay_listen(port), EV_READ | EV_PERSIST, floor_on_accept, f);
    event_add(&f->accept_tls, NULL);
}

int main(int argc, char **argv)
{
    if (argc != 2 && argc != 3 && argc != 6) {
        fprintf(stderr, "usage: %s PORT [MICROSECONDS_BETWEEN_TURNS [TLS_PORT CERTFILE KEYFILE]]\n", argv[0]);
        return 1;
    }
    struct floor *f = relay_alloc(NULL, sizeof(*f));
    memset(f, 0, sizeof(*f));
    relay_init(&f->relay, argv[1], argv[2]);
    f->base = event_base_new();
    if (!f->base)
        return 1;
    event_assign(&f->accept, f->base, f->relay.listener, EV_READ | EV_PERSIST, floor_on_accept, f);
    evsignal_assign(&f->interrupt, f->base, SIGINT, floor_on_signal, f);
    evsignal_assign(&f->terminate, f->base, SIGTERM, floor_on_signal, f);
    event_add(&f->accept, NULL);
    if (argc == 6)
        floor_listen_tls(f, argv[3], argv[4], argv[5]);
    event_add(&f->interrupt, NULL);
    event_add(&f->terminate, NULL);
    while (!event_base_got_break(f->base)) {
        relay_gather(&f->relay);
        event_base_loop(f->base, EVLOOP_ONCE);
        floor_flush(f);
    }
    return 0;
}
