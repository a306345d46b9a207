/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/ioconn_private.h"

#include "proto/base/check.h"

#include <stdlib.h>

/* The beginning of a packet, and where the rest of it is read to. A large packet is read where it is going to
 * stay: whoever is sent it is sent it from there. */

enum {
    TAIL_COPY_MAX = 8192,     /* a tail up to this is copied in front of what is read next */
    TAIL_SHARED_MIN = 8192,   /* one with more room is sent from where it is */
    TAIL_GROW_MIN = 4 * 1024, /* a larger packet has room for four times as much when it is read on */
    TAIL_GROW_FACTOR = 4,
    PACED_READ_MAX = 16384, /* of a client that may be paused for what it sends, and keeps the rest */
};

static struct outshare *share_of(struct ioconn_tail *t)
{
    return container_of(t, struct outshare, b);
}

static struct outpool *pool_of(const struct ioconn *ic)
{
    return shard_outpool(ic->worker->shard);
}

/* For n bytes of a packet of `need`; 0: nobody knows. It grows with what comes: who announces much and sends
 * little is given little. */
static size_t cap_for(size_t n, size_t need)
{
    if (need <= n)
        return (n + n / 2 + 63) & ~(size_t)63;
    return n * TAIL_GROW_FACTOR < need ? n * TAIL_GROW_FACTOR : need;
}

static struct ioconn_tail *tail_new(struct ioconn *ic, size_t cap, size_t need)
{
    bool is_shared = ic->state == IOCONN_CORE && cap >= TAIL_SHARED_MIN;
    struct outshare *s = is_shared ? outpool_room(pool_of(ic), sizeof *ic->tail + cap) : NULL;
    struct ioconn_tail *t = is_shared ? (s ? (void *)s->b : NULL) : malloc(sizeof *t + cap);

    if (!t)
        return NULL;
    *t = (struct ioconn_tail){.cap = (uint32_t)cap, .need = (uint32_t)need, .is_shared = is_shared};
    if (s) {
        t->cap = s->cap - (uint32_t)sizeof *t;
        s->is_lasting = need > t->cap / 2; /* else a slow reader would keep much more than it is sent */
    }
    return t;
}

static void tail_set_n(struct ioconn *ic, size_t n)
{
    if (ic->state == IOCONN_WAIT)
        ic->worker->wait_bytes += n - ic->tail->n;
    ic->tail->n = (uint32_t)n;
}

void ioconn_tail_free(struct ioconn *ic)
{
    struct ioconn_tail *t = ic->tail;

    if (t && t->is_shared)
        outshare_unref(pool_of(ic), share_of(t));
    else
        free(t);
    ic->tail = NULL;
}

void ioconn_tail_drop(struct ioconn *ic)
{
    if (ic->tail)
        tail_set_n(ic, 0);
    ioconn_tail_free(ic);
}

/* The n bytes at p, which may lie in the tail that there is, in another one. */
static bool tail_move(struct ioconn *ic, const uint8_t *p, size_t n, size_t need, size_t cap)
{
    struct ioconn_tail *t = tail_new(ic, cap, need);
    uint32_t had = ioconn_tail_n(ic);

    if (!t)
        return false;
    memcpy(t->bytes, p, n);
    t->n = had;
    ioconn_tail_free(ic);
    ic->tail = t;
    tail_set_n(ic, n);
    return true;
}

bool ioconn_tail_keep(struct ioconn *ic, const uint8_t *p, size_t n, size_t need)
{
    struct ioconn_tail *t = ic->tail;

    if (n == 0) {
        ioconn_tail_drop(ic);
        return true;
    }
    if (!t || n > t->cap || (t->is_shared && share_of(t)->refs > 1)) {
        const bool may_wait = need > UPLOAD_BYTES_MIN && ic->worker->uploads.is_scarce;
        return tail_move(ic, p, n, need, may_wait ? n : cap_for(n, need));
    }
    if (p != t->bytes)
        memmove(t->bytes, p, n);
    t->need = (uint32_t)need;
    tail_set_n(ic, n);
    return true;
}

/* ---- reading --------------------------------------------------------------------------------------- */

static ssize_t gather_large(struct ioconn *ic, uint8_t **p, size_t *n)
{
    struct ioconn_tail *t = ic->tail;
    size_t room, cap = cap_for(t->n < TAIL_GROW_MIN ? TAIL_GROW_MIN : t->n, t->need);
    ssize_t r;

    if ((t->n == t->cap || t->cap < TAIL_GROW_MIN) && !tail_move(ic, t->bytes, t->n, t->need, cap))
        return TRANSPORT_LOST;
    t = ic->tail;
    room = (t->need > t->n && t->need < t->cap ? t->need : t->cap) - t->n;
    r = transport_recv(ic->transport, ic->fd, &ic->worker->env, t->bytes + t->n, room);
    if (r > 0)
        tail_set_n(ic, t->n + (size_t)r);
    *p = t->bytes;
    *n = t->n;
    return r;
}

ssize_t ioconn_gather(struct ioconn *ic, uint8_t **p, size_t *n)
{
    struct worker *w = ic->worker;
    const struct ioconn_tail *t = ic->tail;
    size_t had = t ? t->n : 0, room;
    ssize_t r;

    if (t && (t->n > TAIL_COPY_MAX || t->need > WORKER_INPUT / 2)) {
        r = gather_large(ic, p, n);
    } else {
        *p = worker_input(w, &room);
        if (had)
            memcpy(*p, t->bytes, had);
        if (unlikely(w->uploads.is_scarce))
            room = w->uploads.is_throttling ? had + UPLOAD_THROTTLED_BYTES : PACED_READ_MAX;
        bool is_paced = unlikely(ic->state == IOCONN_CORE && ic->u.core.pace != NULL);
        r = transport_recv(ic->transport, ic->fd, &w->env, *p + had, is_paced ? PACED_READ_MAX : room - had);
        *n = had + (size_t)(r > 0 ? r : 0);
    }
    if (r > 0)
        counter_add(&w->stats.recv_bytes, (uint64_t)r);
    return r;
}

size_t ioconn_feed_input(struct ioconn *ic, uint8_t *p, size_t n)
{
    struct worker *w = ic->worker;
    struct outpool *pool = pool_of(ic);
    struct ioconn_tail *t = ic->tail;
    struct outshare *in = w->input;
    size_t used;

    if (t && p == t->bytes)
        in = t->is_shared ? share_of(t) : NULL;
    pool->input = in;
    used = conn_feed(&ic->u.core, p, n);
    pool->input = NULL;
    if (in && unlikely(in->refs > 1))
        w->input_is_full |= in != w->input || in->cap - in->n < WORKER_INPUT_MIN;
    return used;
}
