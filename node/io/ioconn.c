/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/ioconn_private.h"

#include "node/core/access/client_id.h"
#include "node/io/tls/key_ask.h"
#include "node/io/transport_proxy.h"
#include "node/limits/limits.h"
#include "proto/base/check.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { GIVEN_UP_MS = 1000 };

/* ---- life ------------------------------------------------------------------------------------------ */

static void wait_link(struct ioconn *ic, enum acceptor_wait list)
{
    struct acceptor *a = ic->acceptor;

    ic->deadline_ms = (uint32_t)ic->worker->now_ms + a->wait_ms[list];
    list_push(&a->waiting[list], &ic->u.bare.link);
    a->waiting_n++;
    atomic_fetch_add_explicit(&ic->worker->stats.half_open, 1, memory_order_relaxed);
}

static void wait_unlink(struct ioconn *ic)
{
    list_del(&ic->u.bare.link);
    ic->acceptor->waiting_n--;
    ic->worker->wait_bytes -= ioconn_tail_n(ic);
    atomic_fetch_sub_explicit(&ic->worker->stats.half_open, 1, memory_order_relaxed);
}

struct ioconn *ioconn_new(struct acceptor *a, struct listener_conf *conf, int fd,
                          const struct conn_peer *peer, struct transport *transport)
{
    struct ioconn *ic = malloc(sizeof *ic);

    if (!ic)
        return NULL;
    ic->u.bare.peer = *peer;
    ic->worker = a->worker;
    ic->fd = fd;
    ic->acceptor = a;
    ic->conf = conf;
    atomic_fetch_add_explicit(&conf->users, 1, memory_order_relaxed);
    ic->transport = transport;
    ic->tail = NULL;
    ic->address_usage = NULL;
    ic->state = IOCONN_WAIT;
    ic->watching = 0;
    ic->resume = 0;
    ic->was_open = 0;
    ic->is_early = 0;
    list_init(&ic->again);
    wait_link(ic, transport ? WAIT_HANDSHAKE : WAIT_CONNECT);
    atomic_fetch_add_explicit(&a->worker->stats.connections, 1, memory_order_relaxed);
    return ic;
}

/* The last of it. What state it was in is dealt with. */
static void ioconn_free(struct ioconn *ic)
{
    struct worker *w = ic->worker;

    ioconn_watch(ic, 0);
    if (ic->address_usage) /* before the peer can see the end, and connect again */
        limits_address_leave(ic->address_usage);
    close(ic->fd);
    transport_free(ic->transport, &w->env);
    ioconn_tail_free(ic);
    list_del(&ic->again);
    atomic_fetch_sub_explicit(&ic->conf->users, 1, memory_order_release); /* the last that it does with it */
    atomic_fetch_sub_explicit(&ic->acceptor->listener->connections, 1, memory_order_relaxed);
    atomic_fetch_sub_explicit(&w->stats.connections, 1, memory_order_relaxed);
    free(ic);
}

void ioconn_cut(struct ioconn *ic)
{
    switch ((enum ioconn_state)ic->state) {
    case IOCONN_WAIT:
        counter_add(&ic->acceptor->shut_before_connect, 1);
        wait_unlink(ic);
        break;
    case IOCONN_CORE:
        CHECK(!"an open connection is ended by its core");
        break;
    case IOCONN_CLOSING:
        conn_fini(&ic->u.core);
        break;
    case IOCONN_LINGER:
        list_del(&ic->u.bare.link);
        ic->worker->linger_n--;
        break;
    }
    ioconn_free(ic);
}

void ioconn_watch(struct ioconn *ic, uint32_t what)
{
    if (ic->watching == what)
        return;
    /* When the kernel refuses it nothing more is heard of this connection, and its time-outs end it. */
    if (!sockets_watch(&ic->worker->sockets, ic, ic->fd, ic->watching, what) && what)
        LOG(ic->worker->io->log, LOG_ERROR, "io watch_failed fd=%d", ic->fd);
    ic->watching = (uint8_t)what;
}

/* ---- the end --------------------------------------------------------------------------------------- */

/* Everything is sent. The socket is not closed yet when the peer may still be sending: what arrives at a
 * closed socket is answered by a reset, which can destroy our last words before the peer has read them. */
static void linger(struct ioconn *ic)
{
    struct worker *w = ic->worker;

    if (w->linger_n >= WORKER_LINGER_MAX || shutdown(ic->fd, SHUT_WR) != 0) {
        ioconn_free(ic);
        return;
    }
    transport_free(ic->transport, &w->env);
    ic->transport = NULL;
    ioconn_tail_free(ic);
    list_del(&ic->again);
    ic->state = IOCONN_LINGER;
    ic->deadline_ms = (uint32_t)w->now_ms + (w->is_stopping ? WORKER_LINGER_STOP_MS : WORKER_LINGER_MS);
    list_push(&w->linger, &ic->u.bare.link);
    w->linger_n++;
    ioconn_watch(ic, SOCKETS_READ);
}

void ioconn_linger_read(struct ioconn *ic)
{
    size_t room;
    uint8_t *p = worker_input(ic->worker, &room);
    ssize_t n = transport_fd_recv(ic->fd, p, room);

    if (n < 0 && n != TRANSPORT_AGAIN)
        ioconn_cut(ic);
}

/* The last words of the core and then those of the filters: 0 when they are sent. */
static ssize_t say_goodbye(struct ioconn *ic)
{
    const struct conn *c = &ic->u.core;
    ssize_t r = 0;

    /* To a peer that has ended or broken its stream the core has nothing to say. */
    if (c->end != CONN_END_LOST && c->end != CONN_END_TRANSPORT)
        r = ioconn_flush(ic);
    else if (c->end == CONN_END_LOST && !ic->transport)
        r = TRANSPORT_LOST;
    return r < 0 ? r : transport_shutdown(ic->transport, &ic->worker->env);
}

void ioconn_close_step(struct ioconn *ic)
{
    struct worker *w = ic->worker;
    struct conn *c = &ic->u.core;
    ssize_t r = say_goodbye(ic);
    bool peer_ended;

    if (ic->state == IOCONN_CORE && ic->upload) {
        upload_abort(&w->uploads, ic->upload);
        ioconn_tail_free(ic);
    }
    /* A peer that is not read any more cannot make room for a filter that wants to read first. */
    if (r == TRANSPORT_AGAIN && !transport_wants_read(ic->transport)) {
        if (ic->state != IOCONN_CLOSING) {
            ic->state = IOCONN_CLOSING;
            ic->deadline_ms = (uint32_t)w->now_ms + WORKER_CLOSING_MS;
            list_del(&ic->again);
            list_push(&w->closing, &ic->again);
        }
        ioconn_watch(ic, SOCKETS_WRITE);
        return;
    }
    peer_ended = c->end == CONN_END_CLIENT || r < 0;
    conn_fini(c);
    if (peer_ended)
        ioconn_free(ic);
    else
        linger(ic);
}

/* ---- before CONNECT -------------------------------------------------------------------------------- */

/* Bytes at p, which are the tail's or the worker's input, go to the core of w. */
static void attach(struct ioconn *ic, struct worker *w, uint8_t *p, size_t n)
{
    struct conn_peer peer = ic->u.bare.peer;

    ic->worker = w;
    ic->state = IOCONN_CORE;
    ic->upload = 0;
    conn_init(&ic->u.core, w->shard, ic->conf->c.settings, &peer);
    conn_set_identity(&ic->u.core, transport_identity(ic->transport));
    ic->u.core.is_relayed = transport_is_relayed(ic->transport);
    if (ic->address_usage)
        ic->u.core.is_address_counted = 1;
    ioconn_feed(ic, p, n);
    if (ic->u.core.state == CONN_CLOSING)
        return;
    if (!ic->u.core.read_paused || ic->u.core.state == CONN_NEW)
        ioconn_watch(ic, SOCKETS_READ);
    if (transport_has_input(ic->transport))
        worker_again(w, ic);
}

void ioconn_on_arrival(struct ioconn *ic, struct worker *w)
{
    ic->worker = w;
    atomic_fetch_add_explicit(&w->stats.connections, 1, memory_order_relaxed);
    if (w->is_stopping) {
        ioconn_free(ic);
        return;
    }
    attach(ic, w, ic->tail->bytes, ic->tail->n);
}

static void hand_over(struct ioconn *ic, uint32_t to, const uint8_t *p, size_t n)
{
    struct worker *w = ic->worker;

    if (!ioconn_tail_keep(ic, p, n, 0)) {
        ioconn_cut(ic);
        return;
    }
    wait_unlink(ic);
    ioconn_watch(ic, 0);
    list_del(&ic->again);
    atomic_fetch_sub_explicit(&w->stats.connections, 1, memory_order_relaxed);
    worker_hand_over(w, to, ic);
}

/* What else is often sent to a port where MQTT is expected. */
static enum transport_fault foreign(const uint8_t *p, size_t n)
{
    static const char verbs[][5] = {"GET ", "POST", "HEAD", "PUT ", "OPTI", "DELE", "CONN", "PATC", "PRI "};

    if (n >= 2 && p[0] == 0x16 && p[1] == 0x03)
        return TRANSPORT_FAULT_PLAIN_TLS;
    for (size_t i = 0; n >= 4 && p[0] >= 'A' && i < array_len(verbs); i++)
        if (memcmp(p, verbs[i], 4) == 0)
            return TRANSPORT_FAULT_PLAIN_HTTP;
    return TRANSPORT_FAULT_NONE;
}

static void wait_fault(struct ioconn *ic, enum transport_fault fault)
{
    struct worker *w = ic->worker;

    worker_count_fault(w, ic, &ic->u.bare.peer, fault);
    counter_add(&ic->acceptor->shut_before_connect, 1);
    wait_unlink(ic);
    /* What a filter has to say (an HTTP status, a TLS alert) is small: a fresh socket takes it. */
    if (transport_shutdown(ic->transport, &w->env) == 0)
        linger(ic);
    else
        ioconn_free(ic);
}

static void wait_more(struct ioconn *ic, const uint8_t *p, size_t n)
{
    struct worker *w = ic->worker;
    const size_t bytes = w->wait_bytes - ioconn_tail_n(ic) + n;

    if (bytes > WORKER_WAIT_BYTES_MAX || bytes > uploads_budget(&w->uploads) ||
        !ioconn_tail_keep(ic, p, n, 0)) {
        counter_add(&ic->acceptor->refused[IO_REFUSED_MEMORY], 1);
        ioconn_cut(ic);
        return;
    }
    ioconn_watch(ic, SOCKETS_READ);
}

bool ioconn_has_left(const struct ioconn *ic)
{
    struct tcp_info info;
    socklen_t n = sizeof info;

    return getsockopt(ic->fd, IPPROTO_TCP, TCP_INFO, &info, &n) == 0 && info.tcpi_state != TCP_ESTABLISHED &&
           info.tcpi_last_data_recv >= GIVEN_UP_MS;
}

/* The node has stood still, and the client did not wait: the CONNECT at p is old, the connection over, and
 * nothing came behind it. It would take the session from a newer connection, perhaps to another node. Filters
 * may have more to read. */
static bool is_given_up(const struct ioconn *ic, const uint8_t *p, size_t n)
{
    struct frame f;
    uint8_t next;

    if (ic->transport || frame_peek(p, n, &f) != FRAME_OK || n > (size_t)f.header_n + f.body_n)
        return false;
    ssize_t r = recv(ic->fd, &next, 1, MSG_PEEK | MSG_DONTWAIT);
    if (r > 0 || (r < 0 && errno == EAGAIN))
        return false;
    return ioconn_has_left(ic);
}

/* The first n bytes of the connection are at p. */
static void wait_look(struct ioconn *ic, uint8_t *p, size_t n)
{
    struct worker *w = ic->worker;
    const struct settings *settings = ic->conf->c.settings;
    enum transport_fault fault = foreign(p, n);
    uint32_t home = w->number;
    struct bytes client_id;

    if (fault != TRANSPORT_FAULT_NONE) {
        wait_fault(ic, fault);
        return;
    }
    switch (conn_peek(p, n, settings, &client_id)) {
    case CONN_PEEK_MORE:
        wait_more(ic, p, n);
        return;
    case CONN_PEEK_HERE:
        break;
    case CONN_PEEK_ID:
        home = node_home(w->io->node, client_id);
        break;
    }
    if (unlikely(settings->id_from != ID_FROM_CLIENT)) {
        struct identity *identity = transport_identity(ic->transport);
        home = client_id_home(w->io->node, settings, identity, bytes_of(p, n), home);
        free(identity);
    }
    if (unlikely(is_given_up(ic, p, n))) {
        ioconn_cut(ic);
        return;
    }
    if (home != w->number) {
        hand_over(ic, home, p, n);
        return;
    }
    wait_unlink(ic);
    attach(ic, w, p, n);
}

/* The filters' own bytes are sent at once: nobody else has anything to send yet. */
static void wait_transport(struct ioconn *ic)
{
    struct worker *w = ic->worker;

    if (transport_wants_write(ic->transport))
        transport_send(ic->transport, ic->fd, &w->env, NULL, 0);
    if (!ic->was_open && transport_is_open(ic->transport)) {
        ic->was_open = 1;
        transport_proxy_peer(ic->transport, &ic->u.bare.peer);
        wait_unlink(ic);
        w->wait_bytes += ioconn_tail_n(ic);
        wait_link(ic, WAIT_CONNECT);
    }
}

static void key_post(void *io, uint32_t worker, struct mailbag *bag)
{
    io_post(io, worker, bag);
}

static void on_key(void *ioconn)
{
    struct ioconn *ic = ioconn;
    worker_again(ic->worker, ic);
}

/* The handshake waits for a plugin, and nothing is read meanwhile. */
static void key_want(struct ioconn *ic, struct key_ask *a)
{
    struct worker *w = ic->worker;
    key_ask_send(a, &(struct key_asker){
                        .ops = w->io->conf.plugins,
                        .client = {.id = bytes_of("", 0),
                                   .address = bytes_str(ic->u.bare.peer.address),
                                   .port = ic->u.bare.peer.port,
                                   .sockport = ic->conf->c.settings->port},
                        .worker = w->number,
                        .post = key_post,
                        .io = w->io,
                        .go_on = on_key,
                        .conn = ic,
                    });
}

void ioconn_wait_read(struct ioconn *ic)
{
    struct worker *w = ic->worker;
    uint8_t *p;
    size_t n;
    ssize_t r = ioconn_gather(ic, &p, &n);

    if (ic->transport && r != TRANSPORT_FAULT)
        wait_transport(ic);
    if (r == TRANSPORT_AGAIN || r > 0) {
        if (transport_has_input(ic->transport))
            worker_again(w, ic);
    }
    if (r > 0) {
        wait_look(ic, p, n);
    } else if (r == TRANSPORT_AGAIN && transport_asks(ic->transport)) {
        key_want(ic, transport_asks(ic->transport));
        ioconn_watch(ic, transport_wants_write(ic->transport) ? SOCKETS_WRITE : 0);
    } else if (r == TRANSPORT_AGAIN) {
        ioconn_watch(ic, transport_wants_write(ic->transport) ? SOCKETS_READ | SOCKETS_WRITE : SOCKETS_READ);
    } else if (r == TRANSPORT_FAULT) {
        wait_fault(ic, w->env.fault);
    } else {
        ioconn_cut(ic);
    }
}
