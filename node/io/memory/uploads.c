/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/memory/uploads.h"

#include "node/core/session/conn_unacked.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Times are counted in ticks, so that a stall of the worker is not blamed on its clients. */
enum {
    UPLOAD_RESERVED_PARTS = 8, /* reservations get one of so many parts of the memory */
    UPLOAD_UNACKED_PARTS = 64, /* unacknowledged packets get less, because links, logs and stores copy them */
    UPLOAD_RESERVATIONS_MIN = 2,  /* whatever their size, so that one slow client holds up nobody */
    UPLOAD_PROGRESS_BYTES = 4096, /* a client has stalled if it sends less within UPLOAD_STALL_TICKS */
    UPLOAD_STALL_TICKS = 5000 / WHEEL_TICK_MS,
    UPLOAD_UNACKED_TICKS = 10000 / WHEEL_TICK_MS, /* a partition without a leader does not stop all uploads */
    UPLOAD_WAIT_TICKS = 120000 / WHEEL_TICK_MS,
    UPLOAD_SETTLED_A_TURN = 16,
};

struct upload {
    struct uploader who;
    struct list wait_link; /* in uploads.queued or uploads.paused */
    struct list unacked_link;
    uint64_t unacked_bytes;
    uint32_t packet_bytes; /* of the last complete packet */
    uint32_t n, need;      /* as last given to upload_admit() */
    uint32_t reserved_bytes;
    uint32_t progress_bytes; /* of the packet, when stall_ticks was 0 */
    uint32_t stall_ticks, wait_ticks, unacked_ticks;
};

/* ---- budgets ---- */

static uint64_t memory_part(const struct uploads *s, unsigned parts)
{
    const uint64_t limit = s->memory->limit_bytes;
    return limit ? limit / parts / s->workers_n : UINT64_MAX;
}

uint64_t uploads_budget(const struct uploads *s)
{
    return memory_part(s, UPLOAD_RESERVED_PARTS);
}

static bool uploads_await_acks(const struct uploads *s)
{
    return s->unacked_bytes > memory_part(s, UPLOAD_UNACKED_PARTS);
}

static void scarcity_update(struct uploads *s)
{
    s->is_scarce = !list_is_empty(&s->queued) || !list_is_empty(&s->paused) || uploads_await_acks(s) ||
                   s->memory->level != MEMORY_AMPLE;
}

static bool upload_reserve(struct uploads *s, struct upload *u)
{
    const uint32_t bytes = u->need;
    const int level = s->memory->level;
    const bool fits = level == MEMORY_AMPLE && s->reserved_bytes + bytes <= uploads_budget(s);

    if (level == MEMORY_FULL || (!fits && s->reservations >= UPLOAD_RESERVATIONS_MIN))
        return false;
    s->reservations++;
    s->reserved_bytes += bytes;
    u->reserved_bytes = bytes;
    u->progress_bytes = u->stall_ticks = 0;
    return true;
}

static void upload_unreserve(struct uploads *s, struct upload *u)
{
    s->reservations -= u->reserved_bytes != 0;
    s->reserved_bytes -= u->reserved_bytes;
    u->reserved_bytes = 0;
}

/* Also moves the upload to the end of uploads.unacked. */
static void upload_unacked_set(struct uploads *s, struct upload *u, uint64_t bytes)
{
    s->unacked_bytes = s->unacked_bytes - u->unacked_bytes + bytes;
    u->unacked_bytes = bytes;
    list_del(&u->unacked_link);
    if (bytes)
        list_push(&s->unacked, &u->unacked_link);
}

static void upload_settle(struct uploads *s, struct upload *u, size_t new_bytes)
{
    const uint64_t charged = u->unacked_bytes + new_bytes;
    const uint64_t left = conn_unacked_bytes(u->who.conn, u->packet_bytes);
    upload_unacked_set(s, u, left < charged ? left : charged);
}

/* ---- one connection ---- */

static struct upload *upload_get(struct uploads *s, struct uploader who)
{
    if (*who.handle)
        return s->all[*who.handle - 1];
    struct upload *u = mem_zalloc(sizeof *u);
    u->who = who;
    list_init(&u->wait_link);
    list_init(&u->unacked_link);
    if (s->n == s->cap)
        s->all = mem_grow(s->all, &s->cap, sizeof(struct upload *));
    s->all[s->n++] = u;
    *who.handle = s->n;
    return u;
}

static void upload_remove(struct uploads *s, struct upload *u)
{
    struct upload *last = s->all[--s->n];

    *last->who.handle = *u->who.handle;
    s->all[*u->who.handle - 1] = last;
    *u->who.handle = 0;
    upload_unreserve(s, u);
    upload_unacked_set(s, u, 0);
    list_del(&u->wait_link);
    free(u);
}

void upload_abort(struct uploads *s, uint32_t handle)
{
    upload_remove(s, s->all[handle - 1]);
}

bool upload_admit(struct uploads *s, struct uploader who, uint32_t n, uint32_t need)
{
    if (n < UPLOAD_BEGUN_BYTES || need <= UPLOAD_BYTES_MIN || who.conn->state == CONN_NEW)
        return true;
    struct upload *u = upload_get(s, who);
    u->n = n;
    u->need = need;
    if (list_is_empty(&u->wait_link)) {
        const bool is_reserved = u->reserved_bytes || (list_is_empty(&s->queued) && upload_reserve(s, u));
        if (is_reserved && !uploads_await_acks(s))
            return true;
        list_push(is_reserved ? &s->paused : &s->queued, &u->wait_link);
        u->wait_ticks = 0;
        s->is_scarce = true;
    }
    return false;
}

void upload_on_fed(struct uploads *s, struct uploader who, size_t first_bytes, size_t used)
{
    if (used && first_bytes > UPLOAD_BYTES_MIN) {
        struct upload *u = upload_get(s, who);
        upload_unreserve(s, u);
        u->packet_bytes = (uint32_t)first_bytes;
        u->unacked_ticks = 0;
        upload_settle(s, u, used);
    }
    s->unmeasured_bytes += used;
    if (s->unmeasured_bytes > memory_part(s, UPLOAD_UNACKED_PARTS)) { /* a fast network outruns the timer */
        s->unmeasured_bytes = 0;
        memory_gauge_measure(s->memory);
    }
    scarcity_update(s);
}

static bool upload_has_stalled(struct upload *u)
{
    if (u->who.conn->read_paused || u->n >= u->progress_bytes + UPLOAD_PROGRESS_BYTES) {
        u->progress_bytes = u->n;
        u->stall_ticks = 0;
    }
    return ++u->stall_ticks > UPLOAD_STALL_TICKS;
}

static void upload_tick(struct uploads *s, struct upload *u, uint64_t now_ms)
{
    struct conn *c = u->who.conn;

    if (c->state == CONN_CLOSING)
        return;
    if (++u->unacked_ticks > UPLOAD_UNACKED_TICKS)
        upload_unacked_set(s, u, 0);
    else
        upload_settle(s, u, 0);
    if (!list_is_empty(&u->wait_link)) {
        c->rx_ms = now_ms; /* the wait does not count for the Keep Alive */
        u->stall_ticks = 0;
        if (++u->wait_ticks > UPLOAD_WAIT_TICKS)
            conn_close(c, RC_SERVER_BUSY, "The node has no memory for this packet", CONN_END_KEEP_ALIVE);
    } else if (u->reserved_bytes) {
        if (upload_has_stalled(u) && !list_is_empty(&s->queued))
            conn_close(c, RC_SERVER_BUSY, "The packet has stalled, and other clients need its memory",
                       CONN_END_KEEP_ALIVE);
    } else if (!u->unacked_bytes) {
        upload_remove(s, u);
    }
}

/* ---- the worker ---- */

void uploads_init(struct uploads *s, struct memory_gauge *memory, uint32_t workers_n)
{
    *s = (struct uploads){.memory = memory, .workers_n = workers_n};
    list_init(&s->queued);
    list_init(&s->paused);
    list_init(&s->unacked);
}

void uploads_fini(struct uploads *s)
{
    free(s->all);
}

void uploads_resume(struct uploads *s, void (*resume)(struct conn *c))
{
    for (unsigned i = 0; i < UPLOAD_SETTLED_A_TURN && !list_is_empty(&s->unacked); i++)
        upload_settle(s, container_of(s->unacked.next, struct upload, unacked_link), 0);
    while (!list_is_empty(&s->queued) &&
           upload_reserve(s, container_of(s->queued.next, struct upload, wait_link)))
        list_push(&s->paused, list_pop(&s->queued));
    while (!list_is_empty(&s->paused) && !uploads_await_acks(s))
        resume(container_of(list_pop(&s->paused), struct upload, wait_link)->who.conn);
    scarcity_update(s);
}

void uploads_tick(struct uploads *s, uint64_t now_ms)
{
    for (uint32_t i = s->n; i-- > 0;)
        upload_tick(s, s->all[i], now_ms);
    scarcity_update(s);
}
