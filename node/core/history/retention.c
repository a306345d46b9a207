/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/retention.h"

#include "node/core/clock/date.h"
#include "node/core/history/space.h"
#include "node/core/history/tenant_shares.h"
#include "node/core/partition/state.h"
#include "node/core/session/queue_disk.h"
#include "node/core/shard_i.h"

enum {
    RETENTION_MS = 1000,
    EXCESS_BYTES = 256 << 10, /* a history that is so much too large does not wait for that interval */
    TURN_MESSAGES = 1000,
    TURN_BYTES = 1 << 20,
    BATCH_CHUNKS = 8192,   /* deleted in one batch, about */
    BATCH_BYTES = 2 << 20, /* likewise, beyond what the batch records: all clients wait for a large one */
};

struct slot *history_oldest(struct history *h)
{
    struct session *s = h->session;
    struct sendq *q = s->q;
    while (q->sent < q->tail.first) {
        if (q->win.first == q->win.end) {
            if (!queue_refill(s))
                return NULL;
            continue;
        }
        if (!queue_fetch(s, q->sent))
            return NULL;
        if (ring_at(&q->win, q->sent)->msg)
            return ring_at(&q->win, q->sent);
        queue_skip(s);
    }
    if (!sendq_is_waiting(q))
        queue_on_drained(s);
    return NULL;
}

static bool batch_is_full(struct history *h)
{
    const uint8_t batch = session_persist(h->session)->batch;
    h->batch_bytes = h->batch == batch ? h->batch_bytes : 0;
    h->batch = batch;
    return h->session->q->chunks_n >= BATCH_CHUNKS || h->batch_bytes >= BATCH_BYTES + h->unstored_bytes;
}

/* Messages from before the own time went back lie in the future, and would hold up all newer ones. They age
 * from when the first of them became the oldest. */
static uint64_t oldest_ages_from(struct history *h, const struct msg *m)
{
    const struct shard *sh = h->session->shard;
    if (m->created_ms < sh->wall_ms + DATE_TOLERANCE_MS)
        h->future_seen_ms = 0;
    else if (!h->future_seen_ms)
        h->future_seen_ms = sh->wall_ms;
    return h->future_seen_ms ? h->future_seen_ms : shard_ages_from(sh, m->created_ms);
}

static uint64_t history_bytes_max(const struct history *h)
{
    return h->space_bytes < h->stored.bytes_max ? h->space_bytes : h->stored.bytes_max;
}

static void trimmed_count(const struct history *h, uint64_t messages)
{
    struct shard *sh = h->session->shard;
    sh->counters.v[C_HISTORY_TRIMMED] += messages;
    if (messages)
        history_note(sh, history_name(h), HISTORY_FACT_TRIMMED);
}

/* Drops the oldest messages while they are too old, or the history is above bytes_max. Returns true if more
 * may have to go. */
static bool oldest_drop(struct history *h, uint64_t bytes_max)
{
    struct session *s = h->session;
    struct sendq *q = s->q;
    uint64_t messages = 0, bytes = 0, trimmed = 0;
    bool has_more = true;
    for (; messages < TURN_MESSAGES && bytes < TURN_BYTES && !batch_is_full(h); messages++) {
        const struct slot *slot = history_oldest(h);
        const bool may_stay = slot && !h->deleter.id &&
                              oldest_ages_from(h, slot->msg) + h->stored.age_ms_max > s->shard->wall_ms;
        if (!slot || (may_stay && q->queued_bytes <= bytes_max)) {
            has_more = false;
            break;
        }
        trimmed += may_stay && q->queued_bytes <= h->stored.bytes_max;
        if (slot_position(slot) > h->stored.dropped)
            h->stored.dropped = slot_position(slot);
        bytes += msg_size(slot->msg);
        h->batch_bytes += msg_size(slot->msg);
        tenant_shares_subtract(h, slot_position(slot), msg_topic(slot->msg), msg_size(slot->msg));
        sendq_count_out(q, slot);
        sendq_done(q, q->sent++);
    }
    trimmed_count(h, trimmed);
    if (messages) {
        persist_session(s);
        persist_touch(s);
    }
    return has_more;
}

/* Returns true if more may have to go. Where damage stops the sweeps of a local history, the oldest messages
 * go instead. */
static bool largest_tenants_drop(struct history *h)
{
    struct tenant_trim trim;
    const enum err e = tenant_shares_trim(h, history_bytes_max(h), &trim);
    h->batch_bytes += trim.rewritten_bytes;
    trimmed_count(h, h->space_bytes < h->stored.bytes_max ? trim.messages : 0);
    return e == OK ? trim.has_more : !h->session->partition && oldest_drop(h, history_bytes_max(h));
}

/* Returns true if the next turn has more to do. */
static bool history_trim(struct history *h)
{
    if (history_has_tenants(h)) {
        h->is_retention_due = oldest_drop(h, UINT64_MAX) || largest_tenants_drop(h);
    } else {
        tenant_shares_free(h);
        h->is_retention_due = oldest_drop(h, history_bytes_max(h));
    }
    return h->is_retention_due && !batch_is_full(h);
}

static void trim_all(struct shard *sh, void *unused)
{
    struct histories *all = sh->histories;
    (void)unused;
    all->is_retention_called = false;
    list_each (l, &all->all) {
        struct history *h = container_of(l, struct history, link);
        if (h->is_retention_due && history_is_running(h))
            all->is_retention_called |= history_trim(h);
    }
    if (all->is_retention_called)
        shard_call(sh, sh->number, trim_all, NULL);
}

void histories_retain(struct shard *sh)
{
    struct histories *all = sh->histories;
    const bool is_due = sh->now_ms >= all->look_ms && !list_is_empty(&all->all);
    if (is_due) {
        all->look_ms = sh->now_ms + RETENTION_MS;
        histories_share_space(sh);
    }
    list_each (l, &all->all) {
        struct history *h = container_of(l, struct history, link);
        if (!history_is_running(h))
            continue;
        history_growth_tell(h);
        h->is_retention_due |= is_due || h->session->q->queued_bytes > history_bytes_max(h) + EXCESS_BYTES;
    }
    if (!all->is_retention_called)
        trim_all(sh, NULL);
}
