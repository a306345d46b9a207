/* SPDX-License-Identifier: Apache-2.0 */
/* Drops the expired messages of a session's queue before their turn, wherever they are in it.
 *
 * A message is read once, and is then covered by a span of the queue's index. A span is read again only when
 * one of its messages has expired. A queue has no index until it needs room and a message may have expired.
 */
#include <stdlib.h>

#include "node/core/backlog/backlog.h"
#include "node/core/deliver.h"
#include "node/core/note.h"
#include "node/core/publish_out.h"
#include "node/core/session/blobs.h"
#include "node/core/session/persist.h"
#include "node/core/session/queue_chunk.h"
#include "node/core/session/queue_disk.h"
#include "node/core/session/queue_rewrite.h"
#include "node/core/memory/queue_memory.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

/* Work is measured in bytes read. */
enum {
    SLOT_COST = 128,
    SEEK_COST = 1024,
    SPAN_COST = 8192,
    /* A shard does so much in one tick. Beyond that a full queue gets one step for each new message, up to
     * the second limit. */
    TICK_COST = 4 << 20,
    TICK_COST_MAX = 128 << 20,
    READ_AGAIN_MS = 10000, /* after an error of the store */
};

/* The messages [first, end). In the disk-only part, a span begins and ends between chunks. */
struct expiry_span {
    uint64_t first, end;
    uint64_t due_ms; /* the earliest expiry among them */
    uint64_t cost;
};

struct expiry_index {
    uint64_t end;    /* the messages below this number have been read */
    uint64_t due_ms; /* no span is due before */
    uint32_t n, cap;
    struct expiry_span spans[]; /* ascending; only those with a message that expires */
};

/* Returns true if the message has expired, and counts it as dropped. Otherwise the span notes its expiry. */
static bool msg_expire(struct session *s, struct expiry_span *span, const struct msg *msg)
{
    if (msg_is_expired(msg, s->shard->wall_ms)) { /* [MQTT-3.3.2-5] */
        COUNT(s->shard, DROPPED_EXPIRED);
        note_drop_queued(s, msg, JOURNAL_EXPIRED);
        if (s->is_backlog)
            backlog_on_job_expired(s);
        return true;
    }
    if (msg->has_expiry && msg->expires_ms < span->due_ms)
        span->due_ms = msg->expires_ms;
    return false;
}

/* ---- in memory ---- */

/* Returns true if the message of this slot was dropped. A leased job is left to its backlog. */
static bool slot_expire(struct session *s, struct expiry_span *span, uint64_t seq)
{
    struct sendq *q = s->q;
    const struct slot *slot = sendq_find(q, seq);
    if (slot->state != SLOT_READY || !slot->msg || slot->is_leased || !msg_expire(s, span, slot->msg))
        return false;
    sendq_count_out(q, slot);
    q->inflight++;
    session_acked(s, seq);
    return true;
}

/* Extends the span by one slot of the window. */
static void window_read(struct session *s, struct expiry_span *span)
{
    struct sendq *q = s->q;
    const uint64_t seq = span->end++;
    span->cost += SLOT_COST;
    if (ring_at(&q->win, seq)->state == SLOT_READY && queue_fetch(s, seq))
        slot_expire(s, span, seq);
    queue_unload(s, seq, seq + 1);
    while (q->sent == sendq_low(q) && q->sent < q->win.end && ring_at(&q->win, q->sent)->state == SLOT_DONE)
        queue_skip(s);
}

/* Messages with QoS 0 stay in the tail, because they start no commit. */
static void tail_expire(struct session *s)
{
    struct sendq *q = s->q;
    struct expiry_span unused = {0};
    while (q->tail.first < q->tail.end && q->tail.first >= q->sealed &&
           !ring_at(&q->tail, q->tail.first)->qos && slot_expire(s, &unused, q->tail.first))
        q->tail.first++;
}

/* ---- on disk ---- */

/* Drops the chunk's expired messages that are in [span->end, limit). Returns the number of its last message.
 * A malformed chunk stays as it is from the damage on, and is reported when its turn comes. */
static uint64_t chunk_expire(struct session *s, struct expiry_span *span, uint64_t limit, uint64_t first,
                             struct bytes value)
{
    struct buffer kept = {0};
    struct chunk_entry e = {.seq = first};
    struct cursor c;
    uint64_t last = first, kept_last = 0;
    bool has_dropped = false;
    if (!chunk_open(&c, value))
        return first;
    *buffer_add(&kept, 1) = CHUNK_VERSION;
    const uint8_t *at = c.p;
    for (; cursor_left(&c) && chunk_entry_take(&c, session_time_offset(s), &e); at = c.p) {
        last = e.seq;
        if (e.seq >= span->end && e.seq < limit && msg_expire(s, span, e.msg)) {
            sendq_count_out(s->q, &(struct slot){.msg = e.msg, .qos = e.qos & 3});
            has_dropped = true;
        } else {
            buffer_put(&kept, bytes_of(at, (uint32_t)(c.p - at)));
            kept_last = e.seq;
        }
        msg_unref(e.msg);
    }
    const struct bytes damaged = bytes_of(at, (uint32_t)(value.p + value.n - at));
    buffer_put(&kept, damaged);
    if (has_dropped) {
        chunk_rewrite(s->q, first, damaged.n ? last + 1 : kept_last, buffer_bytes(&kept));
        persist_touch(s);
    }
    buffer_fini(&kept);
    return last;
}

/* Extends the span by the next chunk of the disk-only part, or up to the limit if there is none. */
static enum err chunk_read(struct session *s, struct store_reader *r, struct expiry_span *span,
                           uint64_t limit)
{
    /* The first chunk of that part may begin in the window. */
    for (uint64_t from = span->end == s->q->win.end ? s->q->load_at : span->end;;) {
        uint8_t wanted[16];
        struct bytes key, value;
        struct buffer expanded = {0};
        be64_put(be64_put(wanted, s->number), from);
        const enum err e = store_seek(r, STORE_QUEUE, bytes_of(wanted, sizeof wanted), &key, &value);
        if (e != OK && (e != ERR_CORRUPT || !key.n))
            return e;
        if (key.n != sizeof wanted || be64_get(key.p) != s->number || be64_get(key.p + 8) >= limit)
            return ERR_NOTFOUND;
        uint64_t last = be64_get(key.p + 8);
        value = chunk_current(s->q, last, e == OK ? value : bytes_of(NULL, 0));
        if (blob_chunk_expand(r, &value, &expanded))
            last = chunk_expire(s, span, limit, last, value);
        span->cost += SEEK_COST + value.n;
        buffer_fini(&expanded);
        from = last + 1;
        if (from > span->end) {
            span->end = from < limit ? from : limit;
            return OK;
        }
    }
}

static void disk_read(struct session *s, struct expiry_span *span, uint64_t limit)
{
    struct store_reader *r = queue_reader(s);
    enum err e = r ? store_read_begin(r) : ERR_NOTFOUND;
    if (e == OK) {
        e = chunk_read(s, r, span, limit);
        store_read_end(r);
    }
    if (e != OK)
        span->end = limit;
    if (e != OK && e != ERR_NOTFOUND && span->due_ms > s->shard->wall_ms + READ_AGAIN_MS)
        span->due_ms = s->shard->wall_ms + READ_AGAIN_MS;
}

/* ---- the index ---- */

/* Reads the messages from `first` on, until the limit or the cost is reached, and drops the expired ones. */
static struct expiry_span span_read(struct session *s, uint64_t first, uint64_t limit, uint64_t cost_max)
{
    const struct sendq *q = s->q;
    first = first > q->sent ? first : q->sent;
    struct expiry_span span = {.first = first, .end = first, .due_ms = UINT64_MAX};
    while (span.end < limit && span.cost < cost_max) {
        if (span.end < q->win.end)
            window_read(s, &span);
        else
            disk_read(s, &span, limit);
        span.end = span.end > q->sent ? span.end : q->sent;
    }
    s->shard->expiry_cost += SLOT_COST + span.cost;
    return span;
}

static void spans_del(struct expiry_index *x, uint32_t at, uint32_t n)
{
    x->n -= n;
    memmove(x->spans + at, x->spans + at + n, (x->n - at) * sizeof *x->spans);
}

/* Reads the first span that is due. Returns false if none is. */
static bool index_expire(struct session *s)
{
    struct expiry_index *x = s->q->expiries;
    uint64_t due_ms = UINT64_MAX;
    if (!x || x->due_ms > s->shard->wall_ms)
        return false;
    for (uint32_t i = 0; i < x->n; i++) {
        struct expiry_span *span = &x->spans[i];
        if (span->due_ms <= s->shard->wall_ms) {
            *span = span_read(s, span->first, span->end, UINT64_MAX);
            s->shard->expiry_cost += x->n;
            if (span->due_ms == UINT64_MAX)
                spans_del(x, i, 1);
            return true;
        }
        due_ms = span->due_ms < due_ms ? span->due_ms : due_ms;
    }
    x->due_ms = due_ms;
    return false;
}

/* Appends a span, or joins it with a small last one. Spans whose messages were all sent make way. */
static void index_add(struct sendq *q, const struct expiry_span *span)
{
    struct expiry_index *x = q->expiries;
    struct expiry_span *last = x->n ? &x->spans[x->n - 1] : NULL;
    x->due_ms = span->due_ms < x->due_ms ? span->due_ms : x->due_ms;
    if (last && last->end == span->first && last->cost + span->cost <= SPAN_COST) {
        last->end = span->end;
        last->cost += span->cost;
        last->due_ms = span->due_ms < last->due_ms ? span->due_ms : last->due_ms;
        return;
    }
    uint32_t sent = 0;
    while (sent < x->n && x->spans[sent].end <= q->sent)
        sent++;
    spans_del(x, 0, sent);
    if (x->n == x->cap) {
        x->cap = 2 * x->cap + 2;
        x = q->expiries = mem_realloc(x, sizeof *x + x->cap * sizeof *x->spans);
    }
    x->spans[x->n++] = *span;
}

/* Reads the next messages that the index does not cover. Returns false if none of them can have expired. */
static bool index_extend(struct session *s)
{
    struct sendq *q = s->q;
    if (q->expiry_ms > s->shard->wall_ms || s->shard->correction.doubt_ms)
        return false;
    tail_expire(s);
    if (!q->expiries)
        q->expiries = mem_zalloc(sizeof *q->expiries);
    if (q->expiries->end >= q->tail.first) {
        q->expiry_ms = q->tail.first == q->next ? UINT64_MAX : q->expiry_ms;
        return false;
    }
    const struct expiry_span span = span_read(s, q->expiries->end, q->tail.first, SPAN_COST);
    q->expiries->end = span.end;
    if (span.due_ms != UINT64_MAX)
        index_add(q, &span);
    return true;
}

/* ---- steps ---- */

/* While a session waits for its edge, nobody knows which messages the last leader has sent. A clean session
 * has no disk, so each dropped message leaves a slot until the client acknowledges the older ones. */
static bool may_expire(const struct session *s)
{
    const struct sendq *q = s->q;
    return q && q->queued && !s->awaits_edge &&
           (session_is_persistent(s) || q->next - sendq_low(q) < (uint64_t)q->queued + UINT16_MAX);
}

static bool queue_expire_step(struct session *s, uint64_t tick_cost_max)
{
    return s->shard->expiry_cost < tick_cost_max && may_expire(s) && (index_expire(s) || index_extend(s));
}

void queue_expire(struct session *s)
{
    while (!s->is_history && queue_expire_step(s, TICK_COST)) /* its readers skip expired messages */
        ;
}

bool queue_make_room(struct session *s)
{
    const bool has_read = queue_expire_step(s, TICK_COST_MAX);
    if (has_read)
        queue_expire(s);
    return has_read;
}
