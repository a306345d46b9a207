/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/queue_disk_i.h"

#include "node/core/memory/queue_memory.h"
#include "node/core/note.h"
#include "node/core/partition/state.h"
#include "node/core/session/blobs.h"
#include "node/core/session/payloads.h"
#include "node/core/session/queue_chunk.h"
#include "node/core/session/queue_rewrite.h"
#include "node/core/session/queue_state.h"

/* Reads a session's queue back from the store, and gets past damaged chunks. */

enum {
    PROBES = 8192,    /* behind a damaged page every number is tried, then more and more are left out */
    GAP_STEP = 16384, /* expired messages may leave a gap of any length; it gets so many slots at a time */
};

static void window_pad(struct sendq *q, uint64_t end)
{
    while (q->win.end < end)
        ring_push(&q->win)->state = SLOT_DONE;
}

/* The slot for seq in the window, making those before it that do not exist pass as done; NULL: it is over. */
static struct slot *slot_get(struct sendq *q, uint64_t seq)
{
    if (seq < sendq_low(q))
        return NULL;
    window_pad(q, seq);
    if (q->win.end == seq)
        return ring_push(&q->win);
    struct slot *slot = ring_at(&q->win, seq);
    return slot->msg || slot->state == SLOT_DONE || slot->state == SLOT_RELEASED ? NULL : slot;
}

/* owner: see blob_chunk_share(). */
static bool entry_take(struct session *s, struct cursor *c, bool has_blob, struct msg *owner, uint64_t *last)
{
    struct chunk_entry e;
    if (!chunk_entry_take(c, session_time_offset(s), &e))
        return false;
    *last = e.seq;
    if (owner && !cursor_left(c)) {
        struct msg *empty = e.msg;
        e.msg = msg_new_sharing(empty, owner);
        msg_unref(empty);
    } else if (has_blob) {
        e.msg = payload_share(s->shard, e.msg);
    }
    if (!e.msg)
        return false;
    struct slot *slot = slot_get(s->q, e.seq);
    if (slot)
        chunk_entry_fill(slot, &e);
    msg_unref(e.msg);
    return true;
}

struct store_reader *queue_reader(const struct session *s)
{
    return s->partition ? session_partition(s)->reader : s->shard->reader;
}

/* Whether a partition's queue stops at a chunk that it cannot use, because another copy may have it. Unless
 * the repair is known to be waiting, the partition resigns, which starts one. */
static bool stops_at_damage(struct session *s)
{
    struct partition *p = s->partition ? session_partition(s) : NULL;
    if (!p || partition_may_skip(p, p->reader))
        return false;
    if (p->rows_state != ROWS_WAITING)
        p->failure = ERR_CORRUPT;
    return true;
}

static void log_corrupt(struct session *s)
{
    char id[LOG_ESCAPED_MAX];
    LOG(s->shard->node->conf.log, LOG_ERROR, "store damaged chunk skipped client_id=\"%s\"",
        log_escape(id, session_id(s)));
}

/* Returns false if the queue stops before the chunk. A partition's chunk that is empty stands for a lost one.
 */
static bool chunk_take(struct session *s, uint64_t first, struct bytes value)
{
    struct cursor c;
    uint64_t last = first;
    struct buffer expanded = {0};
    const bool is_lost = !value.n && !store_read_has_failed(queue_reader(s));
    struct msg *owner;
    bool good = blob_chunk_share(s, &value, &expanded, &owner) && chunk_open(&c, value);
    while (good && cursor_left(&c))
        good = entry_take(s, &c, expanded.n != 0, owner, &last);
    msg_unref(owner);
    buffer_fini(&expanded);
    if (!good && !is_lost && stops_at_damage(s))
        return false;
    if (!good) {
        s->q->is_damaged = true;
        log_corrupt(s);
    }
    chunk_add(s->q, first, last);
    s->q->load_at = last + 1;
    return true;
}

/* The first chunk from load_at on. Where pages are damaged the store cannot say what comes behind them, only
 * what is at or behind a number that is asked for: so they are asked for one by one, up to the tail. */
static enum err chunk_seek(struct session *s, struct bytes *key, struct bytes *value)
{
    struct store_reader *r = queue_reader(s);
    struct sendq *q = s->q;
    uint8_t buf[KEY_N];
    enum err e = store_seek(r, STORE_QUEUE, queue_key(buf, s, q->load_at), key, value);
    if (e == OK || e == ERR_NOTFOUND || key->n || s->partition)
        return e;
    q->is_damaged = true;
    log_corrupt(s);
    uint64_t low = sendq_low(q) > SENDQ_RESERVE_MAX ? sendq_low(q) - SENDQ_RESERVE_MAX : 1;
    uint64_t from = q->load_at < low ? low : q->load_at + 1;
    for (uint64_t seq = from; seq < q->tail.first; seq += 1 + (seq - from) / PROBES) {
        e = store_seek(r, STORE_QUEUE, queue_key(buf, s, seq), key, value);
        if (e == OK || e == ERR_NOTFOUND || key->n)
            return e;
    }
    q->load_at = q->tail.first;
    return ERR_NOTFOUND;
}

/* Moves the empty window forward to seq. */
static void window_move(struct sendq *q, uint64_t seq)
{
    if (seq > q->win.end)
        q->win.first = q->win.end = q->sent = seq;
}

enum gap_treatment { GAP_GETS_SLOTS, GAP_IS_SKIPPED };

enum chunk_result { CHUNK_LOADED, CHUNK_NONE, CHUNK_STOPPED };

/* Reads the next chunk of the disk-only part. CHUNK_NONE: there is none before the tail. */
static enum chunk_result chunk_load(struct session *s, enum gap_treatment gap)
{
    struct store_reader *r = queue_reader(s);
    struct bytes key, value;
    enum chunk_result result = CHUNK_NONE;
    enum err e = r ? store_read_begin(r) : ERR_CLOSED;
    if (e != OK) {
        if (s->partition)
            session_partition(s)->failure = e;
        return CHUNK_NONE;
    }
    e = chunk_seek(s, &key, &value);
    if ((e == OK || e == ERR_CORRUPT) && is_chunk_of(s, key) && be64_get(key.p + 8) < s->q->tail.first) {
        const uint64_t first = be64_get(key.p + 8);
        result = CHUNK_LOADED;
        if (e == OK)
            queue_load_count(s, value);
        if (gap == GAP_IS_SKIPPED)
            window_move(s->q, first);
        if (first > s->q->win.end + GAP_STEP)
            window_pad(s->q, s->q->win.end + GAP_STEP);
        else if (!chunk_take(s, first, chunk_current(s->q, first, e == OK ? value : bytes_of(NULL, 0))))
            result = CHUNK_STOPPED;
    } else if (e != OK && e != ERR_NOTFOUND && stops_at_damage(s) && !key.n) {
        /* A damaged chunk with a key is another session's, unless a repair says otherwise. */
        result = CHUNK_STOPPED;
    }
    store_read_end(r);
    return result;
}

static bool is_there(const struct sendq *q, uint64_t seq)
{
    if (!ring_has(&q->win, seq))
        return false;
    const struct slot *slot = ring_at(&q->win, seq);
    return slot->msg || slot->state == SLOT_DONE || slot->state == SLOT_RELEASED;
}

/* Nothing on disk for seq: it was never promised to anybody (or is damaged), so it is over. */
static void give_up(struct session *s, uint64_t seq)
{
    struct sendq *q = s->q;
    if (ring_has(&q->win, seq)) {
        ring_at(&q->win, seq)->state = SLOT_DONE;
        return;
    }
    window_pad(q, q->tail.first < q->win.end + GAP_STEP ? q->tail.first : q->win.end + GAP_STEP);
}

/* A chunk does not say which member of a group or which reader of a history a message is for. */
uint64_t queue_reload_key(const struct session *s, uint64_t seq)
{
    const struct sendq *q = s->q;
    if (session_is_hidden(s) || seq >= q->committed || !ring_has(&q->win, seq))
        return 0;
    const struct slot *slot = ring_at(&q->win, seq);
    if (!slot->qos || slot->is_job || slot->is_of_history || slot->state >= SLOT_RELEASED)
        return 0;
    const struct chunk *chunk = chunk_find(q, seq);
    return chunk ? chunk->first : 0;
}

bool queue_reload(struct session *s, uint64_t seq)
{
    const uint64_t load_at = s->q->load_at, key = is_there(s->q, seq) ? 0 : queue_reload_key(s, seq);
    if (!key)
        return true;
    s->q->load_at = key;
    const enum chunk_result result = chunk_load(s, GAP_GETS_SLOTS);
    s->q->load_at = load_at;
    return result != CHUNK_STOPPED;
}

bool queue_fetch(struct session *s, uint64_t seq)
{
    struct sendq *q = s->q;
    if (!is_there(q, seq) && !queue_reload(s, seq))
        return false;
    while (!is_there(q, seq)) {
        bool on_disk = ring_has(&q->win, seq) || sendq_has_disk_part(q);
        if (on_disk) {
            const bool is_passed = ring_has(&q->win, seq) && q->load_at > seq; /* it was never stored */
            const enum chunk_result result = is_passed ? CHUNK_NONE : chunk_load(s, GAP_GETS_SLOTS);
            if (result == CHUNK_STOPPED)
                return false;
            if (result == CHUNK_NONE)
                give_up(s, seq);
            continue;
        }
        if (q->tail.first == q->tail.end)
            return false;
        struct slot *from = ring_at(&q->tail, q->tail.first++);
        *ring_push(&q->win) = *from;
    }
    return true;
}

/* Only a seal deletes finished chunks, and no acknowledgement asks for one if the queue has skipped them. */
static void finished_chunks_note(struct session *s)
{
    if (s->q->chunks_n && s->q->chunks[0].last < sendq_low(s->q) && !s->state_dirty)
        persist_touch(s);
}

void queue_skip(struct session *s)
{
    sendq_done(s->q, s->q->sent++);
    finished_chunks_note(s);
}

bool queue_refill(struct session *s)
{
    const enum chunk_result result = chunk_load(s, GAP_IS_SKIPPED);
    if (result == CHUNK_NONE)
        window_move(s->q, s->q->tail.first);
    finished_chunks_note(s);
    return result != CHUNK_STOPPED;
}

bool queue_load_state(struct session *s, struct bytes record)
{
    struct queue_state r;
    if (!queue_state_read(&r, record))
        return false;
    s->rx2 = pidset_read(r.ids, r.tags, (uint32_t)(s->shard->now_ms / 1000));
    struct sendq *q = s->q = sendq_new(r.low);
    for (uint32_t i = 0; i < r.states.n; i++) {
        uint8_t st = r.states.p[i];
        struct slot *slot = ring_push(&q->win);
        slot->state = st == SLOT_SENT ? SLOT_RESEND : st <= SLOT_DONE ? st : SLOT_DONE;
        slot->qos = st == SLOT_RELEASED ? 2 : 0;
    }
    q->next = q->tail.first = q->tail.end = q->sealed = q->committed = q->reserved = q->began = r.reserved;
    q->load_at = q->expiry_ms = 0;
    q->queued = (uint32_t)r.queued;
    q->queued_bytes = r.queued_bytes;
    return true;
}

void queue_recover(struct session *s, struct store_reader *r)
{
    uint8_t buf[KEY_N];
    struct bytes key, value;
    uint64_t first = 0, last = 0;
    enum err e = store_seek(r, STORE_QUEUE, queue_key(buf, s, 0), &key, &value);
    for (; (e == OK || e == ERR_CORRUPT) && is_chunk_of(s, key); e = store_next(r, &key, &value)) {
        last = be64_get(key.p + 8);
        first = first ? first : last;
    }
    if (!first)
        return;
    struct sendq *q = s->q = sendq_new(first);
    /* Behind all that was reserved, as far as can be told. */
    q->next = q->tail.first = q->tail.end = last + 3 * SENDQ_RESERVE_MAX;
    q->sealed = q->committed = q->reserved = q->began = q->next;
    q->is_damaged = true;
}

static void lost_tell(struct session *s, uint32_t count)
{
    char id[LOG_ESCAPED_MAX];
    s->shard->counters.v[C_DROPPED_DAMAGED] += count;
    note_session(s, JOURNAL_STORE_DAMAGED, bytes_of(NULL, 0), count, NULL);
    LOG(s->shard->node->conf.log, LOG_ERROR, "store damaged messages lost=%u client_id=\"%s\"", count,
        log_escape(id, session_id(s)));
}

void queue_on_drained(struct session *s)
{
    struct sendq *q = s->q;
    if (q->is_damaged && q->queued)
        lost_tell(s, q->queued);
    q->is_damaged = false;
    q->queued = q->transient = 0;
    q->queued_bytes = q->transient_bytes = 0;
}
