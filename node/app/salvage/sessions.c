/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the records of each session agree after a salvage. The keys of its subscriptions, its queue and its
 * state all begin with its number (node/core/session/persist.h). */
#include "node/app/salvage/node_salvage.h"

#include "node/core/session/queue_chunk.h"
#include "node/core/session/queue_state.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/record/record.h"

#include <inttypes.h>
#include <stdlib.h>

enum { SESSION_KEY_BYTES = 8, CHUNK_KEY_BYTES = 16 };

struct queue_tally {
    struct queue_state state; /* zeros if the session has none */
    uint64_t found;           /* messages that the client has not acknowledged */
    uint64_t first, last;     /* sequence numbers; 0: the queue is empty */
};

static void message_tally(struct queue_tally *t, uint64_t seq)
{
    const struct queue_state *st = &t->state;
    const bool has_slot = seq >= st->low && seq - st->low < st->states.n;
    t->found += seq >= st->low && (!has_slot || st->states.p[seq - st->low] < SLOT_RELEASED);
    t->first = t->first ? t->first : seq;
    t->last = seq > t->last ? seq : t->last;
}

static void chunks_tally(struct salvage *s, struct bytes session, struct queue_tally *t)
{
    for (struct salvage_walk w = {.salvage = s, .table = STORE_QUEUE, .prefix = session}; salvage_next(&w);) {
        struct bytes chunk;
        struct cursor c;
        struct chunk_entry e;
        if (w.key.n != CHUNK_KEY_BYTES || !salvage_get(s, STORE_QUEUE, w.key, &chunk))
            continue;
        if (!chunk_open(&c, chunk)) { /* it refers to the blob of one message */
            message_tally(t, be64_get(w.key.p + SESSION_KEY_BYTES));
            continue;
        }
        for (; cursor_left(&c) && chunk_entry_take(&c, 0, &e); msg_unref(e.msg))
            message_tally(t, e.seq);
    }
}

/* Returns how many messages the state counts that the queue lacks. A state that is missing or older than the
 * queue is replaced, since the session would give the numbers of stored messages to new ones. */
static uint64_t queue_mend(struct salvage *s, struct bytes session, struct store_batch *b)
{
    enum { EMPTY_STATE_BYTES = 1 + 4 * 8 + 4 + 4 };
    struct queue_tally t = {0};
    struct bytes stored = {0};
    const bool has_state = salvage_get(s, STORE_STATE, session, &stored);
    uint8_t *record = has_state ? mem_dup(stored.p, stored.n) : NULL;
    if (!has_state || !queue_state_read(&t.state, bytes_of(record, stored.n)))
        t.state = (struct queue_state){0};
    chunks_tally(s, session, &t);
    uint64_t counted = t.state.queued;
    for (uint32_t i = 0; i < t.state.states.n; i++)
        counted += t.state.states.p[i] == SLOT_SENT || t.state.states.p[i] == SLOT_RESEND;
    if (t.first && t.last >= t.state.reserved) {
        const uint32_t n = t.state.low ? stored.n : EMPTY_STATE_BYTES;
        uint8_t *p = memset(store_batch_reserve(b, STORE_STATE, session, n), 0, n);
        p[0] = QUEUE_STATE_VERSION;
        if (record && t.state.low)
            memcpy(p, record, n);
        queue_state_update(p, &(struct queue_state){.low = t.state.low ? t.state.low : t.first,
                                                    .reserved = t.last + 1 + SENDQ_RESERVE_MAX,
                                                    .queued = t.found,
                                                    .queued_bytes = t.state.queued_bytes});
    }
    free(record);
    return counted > t.found ? counted - t.found : 0;
}

static void clause_add(struct text *line, bool holds, const char *clause)
{
    if (holds)
        text_printf(line, "%s%s", line->n ? "; " : "", clause);
}

static void queue_losses_tell(struct salvage *s, struct bytes session, struct store_batch *b,
                              struct text *line)
{
    const bool may_lack_chunks = salvage_may_lack(s, STORE_QUEUE, session);
    const bool may_lack_state = salvage_may_lack(s, STORE_STATE, session);
    if (!may_lack_chunks && !may_lack_state)
        return;
    const uint64_t lost = queue_mend(s, session, b);
    if (lost)
        text_printf(line, "%" PRIu64 " queued message%s lost", lost, lost == 1 ? " is" : "s are");
    if (salvage_losses(s)->has_unknown_commits) /* the report says so once, for all sessions */
        return;
    clause_add(line, may_lack_state && may_lack_chunks, "its latest messages may be lost");
    clause_add(line, may_lack_state, "messages may come twice");
}

static void session_mend(struct salvage *s, struct bytes session, struct store_batch *b, struct text *report)
{
    struct text line = {0};
    struct record_session r;
    struct bytes stored;
    if (!salvage_get(s, STORE_SESSIONS, session, &stored) || !record_session_read(&r, stored))
        return;
    queue_losses_tell(s, session, b, &line);
    if (salvage_may_lack(s, STORE_SUBS, session)) {
        r.may_lack_subs = true;
        record_session_put(store_batch_reserve(b, STORE_SESSIONS, session, record_session_size(&r)), &r);
    }
    if (!salvage_losses(s)->has_unknown_commits) {
        clause_add(&line, r.may_lack_subs, "subscriptions may be lost");
        clause_add(&line, salvage_has_suspect(s, STORE_SESSIONS, session), "its record may be outdated");
    }
    if (line.n) {
        text_add(report, "Session \"");
        text_escaped(report, r.client_id, "");
        text_printf(report, "\": %.*s.\n", (int)line.n, line.p);
    }
    text_fini(&line);
    record_session_fini(&r);
}

/* A new session might get the number of a lost one, and with it these records. */
static void orphan_delete(struct salvage *s, struct bytes session, struct store_batch *b, struct text *report)
{
    struct queue_tally t = {0};
    uint64_t subs = 0;
    chunks_tally(s, session, &t);
    for (struct salvage_walk w = {.salvage = s, .table = STORE_SUBS, .prefix = session}; salvage_next(&w);)
        subs++;
    text_printf(report,
                "Session number %" PRIu64 " is lost. Subscriptions: %" PRIu64 ". Queued messages: %" PRIu64
                ".\n",
                be64_get(session.p), subs, t.found);
    store_batch_del_prefix(b, STORE_SUBS, session);
    store_batch_del_prefix(b, STORE_QUEUE, session);
    store_batch_del(b, STORE_STATE, session);
}

void salvage_sessions_mend(struct salvage *s, struct text *report)
{
    static const enum store_table tables[] = {STORE_SESSIONS, STORE_SUBS, STORE_QUEUE, STORE_STATE};
    struct store_batch b = {0};
    for (size_t i = 0; i < array_len(tables); i++) {
        for (struct salvage_walk w = {.salvage = s, .table = tables[i]}; salvage_next(&w);) {
            const struct bytes session = bytes_of(w.key.p, SESSION_KEY_BYTES);
            if (w.key.n < SESSION_KEY_BYTES)
                continue;
            if (tables[i] == STORE_SESSIONS)
                session_mend(s, session, &b, report);
            else if (!salvage_has(s, STORE_SESSIONS, session))
                orphan_delete(s, session, &b, report);
            salvage_apply(s, &b);
            store_batch_reset(&b);
        }
    }
    store_batch_fini(&b);
}
