/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/ioconn_private.h"

#include "node/io/memory/spool.h"
#include "proto/base/check.h"

#include <stdlib.h>
#include <sys/socket.h>

enum { IOV_MAX_FLUSH = 64, FIXED_HEADER_BYTES_MAX = 5 };

/* ---- reading --------------------------------------------------------------------------------------- */

static void lost(struct ioconn *ic, enum conn_end end)
{
    struct conn *c = &ic->u.core;

    conn_on_lost(c, end);
    conn_mark_dirty(c);
}

static struct uploader uploader_of(struct ioconn *ic)
{
    return (struct uploader){&ic->u.core, &ic->upload};
}

static bool tail_admit(struct ioconn *ic)
{
    struct uploads *uploads = &ic->worker->uploads;

    return likely(!ic->tail && !uploads->is_throttling) ||
           upload_admit(uploads, uploader_of(ic), ioconn_tail_n(ic), ic->tail ? ic->tail->need : 0);
}

void ioconn_on_admitted(struct conn *c)
{
    struct ioconn *ic = container_of(c, struct ioconn, u.core);

    worker_again(ic->worker, ic);
}

void ioconn_feed(struct ioconn *ic, uint8_t *p, size_t n)
{
    struct conn *c = &ic->u.core;
    const size_t first_bytes =
        unlikely(n >= ic->worker->uploads.counted_bytes_min && n >= FIXED_HEADER_BYTES_MAX)
            ? conn_need(p, FIXED_HEADER_BYTES_MAX)
            : 0;
    size_t used = ioconn_feed_input(ic, p, n), need;

    if (c->state == CONN_CLOSING) {
        ioconn_tail_drop(ic);
        return;
    }
    /* Paused with whole packets left: they are fed again, without reading, when it goes on. */
    need = c->read_paused || used == n ? 0 : conn_need(p + used, n - used);
    ic->is_early = unlikely(c->read_paused) && (c->state == CONN_NEW || ic->is_early);
    if (!ioconn_tail_keep(ic, p + used, n - used, need)) {
        lost(ic, CONN_END_LOST);
    } else if (unlikely(first_bytes)) {
        upload_on_fed(&ic->worker->uploads, uploader_of(ic), first_bytes, used);
        tail_admit(ic); /* at once, so that the other reads of this turn are short if it has to wait */
    }
}

/* A client cannot send PINGREQ in the middle of a packet, so each part of one counts for the Keep Alive. */
static void progress_note(struct ioconn *ic)
{
    ic->u.core.rx_ms = ic->worker->now_ms;
}

static void early_keep(struct ioconn *ic, const uint8_t *p, size_t n)
{
    if (!ioconn_tail_keep(ic, p, n, 0))
        lost(ic, CONN_END_LOST);
}

/* Whether a pause has left packets in the tail, which are fed again without reading. */
static bool has_unfed_packets(const struct ioconn *ic)
{
    return ic->tail && ic->tail->need == 0;
}

static void core_read(struct ioconn *ic)
{
    struct conn *c = &ic->u.core;
    uint8_t *p;
    size_t n;
    ssize_t r;

    if (c->state == CONN_CLOSING)
        return;
    /* Most pauses are over before anything comes. A waiting CONNECT is read on, to see its client leave. */
    if (unlikely(c->read_paused) &&
        !conn_is_abandonable(c, ic->tail ? ic->tail->bytes : NULL, ioconn_tail_n(ic))) {
        if (ic->watching & SOCKETS_READ)
            ioconn_watch(ic, ic->watching & ~SOCKETS_READ);
        return;
    }
    /* A read could find the end of the connection, and these packets came before it. */
    if (unlikely(has_unfed_packets(ic)) && !c->read_paused) {
        worker_again(ic->worker, ic);
        return;
    }
    if (!tail_admit(ic)) {
        ioconn_watch(ic, ic->watching & ~SOCKETS_READ);
        return;
    }
    r = ioconn_gather(ic, &p, &n);
    if (likely(r > 0)) {
        if (unlikely(c->read_paused))
            early_keep(ic, p, n);
        else if (likely(!ic->tail || n >= ic->tail->need))
            ioconn_feed(ic, p, n);
        else if (!ioconn_tail_keep(ic, p, n, ic->tail->need))
            lost(ic, CONN_END_LOST);
        else
            progress_note(ic);
    } else if (r == TRANSPORT_FAULT) {
        worker_count_fault(ic->worker, ic, &c->peer, ic->worker->env.fault);
        lost(ic, CONN_END_TRANSPORT);
    } else if (r != TRANSPORT_AGAIN) {
        lost(ic, CONN_END_LOST);
    } else if (transport_has_partial(ic->transport) && !c->read_paused) {
        progress_note(ic);
    }
    if (unlikely(ic->transport) && c->state != CONN_CLOSING) {
        if (transport_wants_write(ic->transport))
            conn_mark_dirty(c);
        if (transport_has_input(ic->transport))
            worker_again(ic->worker, ic);
        /* What waited for these bytes and not for room. */
        if (c->write_blocked && !(ic->watching & SOCKETS_WRITE))
            ioconn_watch(ic, ic->watching | SOCKETS_WRITE);
    }
}

static bool is_shaking(const struct ioconn *ic)
{
    return ic->state == IOCONN_WAIT && ic->transport && !ic->was_open;
}

void ioconn_on_handshake(struct ioconn *ic)
{
    if (is_shaking(ic) && !transport_is_begun(ic->transport) && ioconn_has_left(ic))
        ioconn_cut(ic);
    else if (is_shaking(ic))
        ioconn_wait_read(ic);
    else /* its socket had room for an answer, and that was the end of it */
        ioconn_on_again(ic);
}

void ioconn_read(struct ioconn *ic)
{
    switch ((enum ioconn_state)ic->state) {
    case IOCONN_WAIT:
        if (is_shaking(ic))
            worker_handshake_later(ic->worker, ic);
        else
            ioconn_wait_read(ic);
        break;
    case IOCONN_CORE:
        core_read(ic);
        break;
    case IOCONN_CLOSING:
        break;
    case IOCONN_LINGER:
        ioconn_linger_read(ic);
        break;
    }
}

/* ---- writing --------------------------------------------------------------------------------------- */

static ssize_t send_all(struct ioconn *ic)
{
    struct worker *w = ic->worker;
    struct outbuf *out = &ic->u.core.out;
    struct iovec iov[IOV_MAX_FLUSH];

    while (!outbuf_is_empty(out)) {
        int n = outbuf_iov(out, iov, IOV_MAX_FLUSH);
        size_t all = 0;
        ssize_t r;

        if (ic->transport && out->segs_n && !spool_output_load(out, iov, &n))
            return TRANSPORT_LOST;
        for (int i = 0; i < n; i++)
            all += iov[i].iov_len;
        r = transport_send(ic->transport, ic->fd, &w->env, iov, n);
        if (r < 0)
            return r;
        counter_add(&w->stats.send_bytes, (uint64_t)r);
        outbuf_consume(out, shard_outpool(w->shard), (size_t)r);
        /* The socket is full; asking again would only be told so. */
        if ((size_t)r < all)
            return TRANSPORT_AGAIN;
    }
    if (likely(!ic->transport))
        return 0;
    ssize_t r = transport_send(ic->transport, ic->fd, &w->env, NULL, 0);
    if (transport_has_input(ic->transport))
        worker_again(w, ic);
    return r;
}

ssize_t ioconn_flush(struct ioconn *ic)
{
    ssize_t r = send_all(ic);

    if (r == TRANSPORT_AGAIN)
        outbuf_own(&ic->u.core.out, shard_outpool(ic->worker->shard));
    return r;
}

/* What is sent makes room for more; the rest of the world has its turn first. */
static void on_drained(struct ioconn *ic)
{
    struct conn *c = &ic->u.core;

    if (!c->write_blocked && !c->out_waits)
        return;
    c->write_blocked = 0;
    ic->resume = 1;
    worker_again(ic->worker, ic);
}

/* A client that closes with unread data resets the connection, so a write may fail before its last
 * acknowledgements and its DISCONNECT are read. Returns true if the reading side will come to the end. */
static bool has_last_input(const struct ioconn *ic, ssize_t write_result)
{
    uint8_t next;

    if (ic->is_early && ic->tail)
        return true;
    return write_result == TRANSPORT_LOST && !ic->u.core.read_paused &&
           (has_unfed_packets(ic) || transport_has_input(ic->transport) ||
            recv(ic->fd, &next, 1, MSG_PEEK | MSG_DONTWAIT) > 0);
}

static void core_write(struct ioconn *ic)
{
    ssize_t r = ioconn_flush(ic);

    if (likely(r >= 0)) {
        if (unlikely(ic->watching & SOCKETS_WRITE))
            ioconn_watch(ic, ic->watching & ~SOCKETS_WRITE);
        on_drained(ic);
    } else if (r == TRANSPORT_AGAIN) {
        ic->u.core.write_blocked = 1;
        ioconn_watch(ic, transport_wants_read(ic->transport) ? ic->watching & ~SOCKETS_WRITE
                                                             : ic->watching | SOCKETS_WRITE);
    } else if (has_last_input(ic, r)) {
        ioconn_watch(ic, ic->watching & ~SOCKETS_WRITE);
    } else {
        lost(ic, CONN_END_LOST);
    }
}

/* Is there something to go on with that no event will bring? The socket may still be watched: see
 * core_read(). */
static bool is_to_resume(const struct ioconn *ic)
{
    return !(ic->watching & SOCKETS_READ) || has_unfed_packets(ic) ||
           unlikely(transport_has_input(ic->transport));
}

void ioconn_on_resumed(struct conn *c)
{
    struct ioconn *ic = container_of(c, struct ioconn, u.core);

    if (c->state != CONN_CLOSING && likely(!c->read_paused) && unlikely(is_to_resume(ic)))
        worker_again(ic->worker, ic);
}

void ioconn_on_dirty(struct conn *c)
{
    struct ioconn *ic = container_of(c, struct ioconn, u.core);

    if (c->state == CONN_CLOSING) {
        ioconn_close_step(ic);
        return;
    }
    if (!c->write_blocked && likely(!c->out_held))
        core_write(ic);
    ioconn_on_resumed(c);
}

/* Reading goes on after a pause: first with what was left. */
static void core_resume_reading(struct ioconn *ic)
{
    struct conn *c = &ic->u.core;

    if (has_unfed_packets(ic))
        ioconn_feed(ic, ic->tail->bytes, ic->tail->n);
    if (c->state != CONN_CLOSING && !c->read_paused)
        ioconn_watch(ic, ic->watching | SOCKETS_READ);
}

void ioconn_on_again(struct ioconn *ic)
{
    struct conn *c = &ic->u.core;

    if (ic->state == IOCONN_CORE && c->state != CONN_CLOSING) {
        if (ic->resume) {
            ic->resume = 0;
            conn_on_writable(c);
        }
        if (c->state != CONN_CLOSING && !c->read_paused && is_to_resume(ic))
            core_resume_reading(ic);
    }
    if (transport_has_input(ic->transport))
        ioconn_read(ic);
}

static void on_writable(struct ioconn *ic)
{
    switch ((enum ioconn_state)ic->state) {
    case IOCONN_WAIT:
        ioconn_watch(ic, SOCKETS_READ);
        ioconn_wait_read(ic);
        break;
    case IOCONN_CORE:
        /* A client that its edge does not read can show only by reading that it is alive. */
        if (ic->u.core.state == CONN_EDGE && ic->u.core.is_edge_full)
            progress_note(ic);
        if (ic->u.core.state != CONN_CLOSING)
            core_write(ic);
        break;
    case IOCONN_CLOSING:
        ioconn_close_step(ic);
        break;
    case IOCONN_LINGER:
        break;
    }
}

void ioconn_on_ready(void *ioconn, uint32_t what)
{
    struct ioconn *ic = ioconn;
    struct worker *w = ic->worker;

    worker_enter(w);
    what &= ic->watching;
    /* One of both a call: the connection may be gone after it, and what is left to do comes again. */
    if (unlikely(what & SOCKETS_WRITE))
        on_writable(ic);
    else if (likely(what))
        ioconn_read(ic);
    if (unlikely(w->input_is_full))
        worker_input_flush(w);
}
