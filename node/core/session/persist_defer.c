/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/persist_defer.h"

#include "node/core/retain/retained.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"

enum {
    SHORT_MS = 2000,
    DEFERRED_BYTES_MAX = 1 << 20, /* bounds the memory, and the commit that an acknowledgement may follow */
};

bool persist_may_defer(const struct shard *sh)
{
    return sh->node->conf.flush_interval_ms && !sh->persist.has_failed && !sh->persist.is_stopping;
}

static void flush_within(struct shard *sh, enum defer_time time)
{
    struct persist *p = &sh->persist;
    const uint32_t interval_ms = sh->node->conf.flush_interval_ms;
    const uint64_t due_ms =
        sh->now_ms + (time == DEFER_SHORT && interval_ms > SHORT_MS ? SHORT_MS : interval_ms);
    if (!p->flush_ms || due_ms < p->flush_ms)
        p->flush_ms = due_ms;
}

void persist_defer_ops(struct shard *sh, uint32_t ops_before, enum defer_time time)
{
    sh->persist.deferred_ops += sh->persist.ops.ops - ops_before;
    flush_within(sh, time);
}

bool persist_flush_is_due(const struct shard *sh)
{
    const struct persist *p = &sh->persist;
    if (!p->flush_ms)
        return false;
    return sh->now_ms >= p->flush_ms || p->is_stopping || p->deferred_bytes >= DEFERRED_BYTES_MAX ||
           (p->deferred_ops && p->deferred_ops < p->ops.ops) || retained_is_awaited(sh);
}

bool shard_take_deferred(struct shard *sh, struct store_batch *b)
{
    struct persist *p = &sh->persist;
    if (!p->deferred_ops || p->deferred_ops < p->ops.ops || p->is_hurried || p->in_flight)
        return false;
    const struct store_batch empty = *b;
    *b = p->ops;
    p->ops = empty;
    p->deferred_ops = 0;
    p->deferred_bytes += b->n;
    return true;
}

void shard_on_deferred_lost(struct shard *sh)
{
    COUNT(sh, STORE_FAILURES);
    LOG(sh->node->conf.log, LOG_ERROR,
        "store commit failed what=\"retained QoS 0 messages are lost\" worker=%u", sh->number);
    sh->persist.has_lost_retained = 1;
}

/* ---- sessions ------------------------------------------------------------------------------------- */

/* The first message that is neither in a batch nor acknowledged; q->next if there is none. */
static uint64_t first_unstored(const struct sendq *q)
{
    return q->sealed > sendq_low(q) ? q->sealed : sendq_low(q);
}

void persist_acked(struct session *s, uint64_t seq)
{
    struct shard *sh = s->shard;
    struct persist *p = &sh->persist;
    const bool was_stored = seq < s->q->sealed;
    if (s->partition || !s->is_recorded || !persist_may_defer(sh)) {
        if (was_stored)
            persist_touch(s);
        return;
    }
    if (was_stored) {
        s->state_dirty = 1;
        flush_within(sh, DEFER_SHORT);
    }
    const bool is_listed = !list_is_empty(&s->dirty_link);
    if (s->is_deferred || (is_listed && first_unstored(s->q) < s->q->next))
        return;
    p->touched -= is_listed && p->touched;
    list_del(&s->dirty_link);
    if (s->state_dirty) {
        list_push(&p->sessions_deferred, &s->dirty_link);
        s->is_deferred = 1;
    }
}

bool shard_seal_is_overdue(struct shard *sh)
{
    struct persist *p = &sh->persist;
    bool is_overdue = p->is_wanted || p->waiting_n || p->ops.ops > p->deferred_ops || !persist_may_defer(sh);
    list_each (l, &p->sessions) {
        struct sendq *q = container_of(l, struct session, dirty_link)->q;
        if (is_overdue || !q || first_unstored(q) < q->next_at_last_look || first_unstored(q) == q->next)
            return true;
        q->next_at_last_look = q->next;
    }
    return is_overdue;
}
