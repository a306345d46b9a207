/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/reader_store.h"

#include "node/core/session/persist.h"

/* A position is stored at most so often. A crash repeats what was acknowledged in that time. */
enum {
    STORE_REPLICATED_MS = 100,
    STORE_LOCAL_MS = 1000,
    STORE_UNMATCHED_MS = 10000, /* if the reader has only passed messages of other topics */
};

/* ---- acknowledgements ---- */

struct unacked_message {
    uint64_t seq;
    struct reader_progress before;
};

/* A message counts as acknowledged when all earlier ones of the session's queue are finished too. */
static struct reader_progress progress_acked(struct history_reader *r)
{
    for (struct unacked_message m; r->unacked.first < r->unacked.all.n; r->unacked.first += sizeof m) {
        memcpy(&m, r->unacked.all.p + r->unacked.first, sizeof m);
        if (m.seq >= sendq_low(r->session->q))
            return m.before;
    }
    return r->queued;
}

void history_reader_on_queued(struct history_reader *r, uint64_t seq)
{
    struct buffer *all = &r->unacked.all;
    const struct unacked_message m = {seq, r->queued};
    progress_acked(r);
    if (r->unacked.first > all->n / 2) {
        all->n -= r->unacked.first;
        memmove(all->p, all->p + r->unacked.first, all->n);
        r->unacked.first = 0;
    }
    buffer_put(all, bytes_of(&m, sizeof m));
    if (r->qos)
        persist_reserve_ahead(r->session);
}

/* A slot that was sent stays in flight without its message: the connection may go on in another tunnel. */
static void slot_take_back(struct sendq *q, struct slot *slot)
{
    if (slot->state == SLOT_READY) {
        sendq_count_out(q, slot);
        slot->state = SLOT_DONE;
    }
    slot_clear(slot);
}

static bool progress_is_stored(struct history_reader *r)
{
    const struct reader_progress acked = progress_acked(r), *stored = &r->stored.progress;
    return acked.from.kind == stored->from.kind && acked.from.value == stored->from.value &&
           acked.has_gap == stored->has_gap;
}

static bool acks_are_stored(struct history_reader *r)
{
    return progress_acked(r).last_match == r->stored.progress.last_match;
}

void history_reader_rewind(struct history_reader *r, uint64_t passed)
{
    struct buffer *all = &r->unacked.all;
    progress_acked(r);
    for (size_t at = all->n; at > r->unacked.first;) {
        struct unacked_message m;
        at -= sizeof m;
        memcpy(&m, all->p + at, sizeof m);
        slot_take_back(r->session->q, ring_at(&r->session->q->win, m.seq));
        if (m.seq <= passed)
            continue;
        r->queued = m.before;
        all->n = at;
    }
    if (r->unacked.first == all->n) {
        buffer_fini(all);
        r->unacked.first = 0;
    }
    if (!progress_is_stored(r))
        history_reader_store(r);
}

void history_readers_rewind(struct session *s, uint64_t passed)
{
    for (struct history_reader *r = history_readers_of(s); r; r = r->next)
        history_reader_rewind(r, passed);
}

/* ---- the row ---- */

struct record_sub history_reader_record(struct history_reader *r)
{
    struct buffer *filter = &r->session->shard->histories->row_filter;
    const struct reader_progress acked = progress_acked(r);
    buffer_reset(filter);
    buffer_put(filter, bytes_str(READER_ROW_PREFIX));
    buffer_put(filter, r->subscribed);
    return (struct record_sub){.filter = buffer_bytes(filter),
                               .id = r->subscription_id,
                               .qos = r->qos,
                               .retain_as_published = r->retain_as_published,
                               .grantors = r->grantors,
                               .reader = {.history = bytes_str(r->name),
                                          .filter = r->query.filter,
                                          .from_kind = acked.from.kind,
                                          .from = acked.from.value,
                                          .since_ms = acked.from.since_ms,
                                          .last_match = acked.last_match,
                                          .has_gap = acked.has_gap}};
}

struct history_reader *history_reader_restore(struct session *s, const struct record_sub *record)
{
    const struct record_reader *stored = &record->reader;
    struct topic_filter f;
    if (!bytes_starts(record->filter, bytes_str(READER_ROW_PREFIX HISTORY_PREFIX)) ||
        stored->history.n > HISTORY_NAME_MAX || stored->from_kind > HISTORY_FROM_POSITION ||
        topic_filter_parse(stored->filter, 0, &f) != TOPIC_OK)
        return NULL;
    const struct bytes subscribed =
        bytes_of(record->filter.p + READER_ROW_PREFIX_N, record->filter.n - READER_ROW_PREFIX_N);
    if (history_reader_find(s, subscribed))
        return NULL;
    struct history_reader *r = history_reader_new(s, subscribed, f.filter);
    bytes_put((uint8_t *)r->name, stored->history);
    r->queued = r->stored.progress = (struct reader_progress){
        {stored->from_kind, stored->from, stored->since_ms}, stored->last_match, stored->has_gap};
    r->stored.batch = BATCH_LOADED;
    r->subscription_id = record->id;
    r->qos = record->qos != 0;
    r->retain_as_published = record->retain_as_published;
    r->grantors = record->grantors;
    r->is_persistent = true;
    s->grantors |= r->grantors & GRANTOR_ANY;
    return r;
}

void history_reader_store(struct history_reader *r)
{
    if (!r->is_persistent)
        return;
    const struct record_sub record = history_reader_record(r);
    persist_reader(r->session, &record);
    r->stored.progress = progress_acked(r);
    r->stored.at_ms = r->session->shard->now_ms;
}

void history_readers_store(struct session *s)
{
    for (struct history_reader *r = history_readers_of(s); r; r = r->next)
        history_reader_store(r);
}

/* The positions of all readers are due at the same moments, and so share a commit. While the store fails,
 * each write would only lengthen the batch that is tried again. */
void history_reader_store_if_due(struct history_reader *r)
{
    const struct session *s = r->session;
    if (!r->is_persistent || progress_is_stored(r) || session_persist(s)->has_failed)
        return;
    const uint64_t every_ms = acks_are_stored(r) ? STORE_UNMATCHED_MS
                              : s->partition     ? STORE_REPLICATED_MS
                                                 : STORE_LOCAL_MS;
    if (s->shard->now_ms / every_ms != r->stored.at_ms / every_ms)
        history_reader_store(r);
}

void history_reader_unstore(struct history_reader *r)
{
    if (r->is_persistent)
        persist_reader_end(r->session, history_reader_record(r).filter);
}

void history_readers_flush(struct shard *sh, const struct partition *p)
{
    list_each (l, &sh->histories->connected_readers) {
        struct history_reader *r = container_of(l, struct history_reader, connected_link);
        if (session_partition(r->session) == p && !acks_are_stored(r))
            history_reader_store(r);
    }
}
