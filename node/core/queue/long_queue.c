/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/queue/long_queue.h"

#include "node/core/access/own_acl.h"
#include "node/core/partition/state.h"
#include "node/core/queue/alarms.h"
#include "node/core/queue/budget.h"
#include "node/core/session/session.h"
#include "proto/base/mem.h"

enum {
    QUEUE_ACTIVE_MS = 15 * 60 * 1000,
    QUEUE_TAKING_MS = 30000, /* a connected client that has taken nothing for so long is idle */
    QUEUE_VISITS_A_TICK = 500,
    QUEUE_SEARCHES_A_TICK = 10000,
    QUEUE_WARNING_MS = 3000, /* a warning outlasts the next visit by so much */
};

struct long_queue {
    struct session *session;
    uint64_t base_bytes;   /* the queue's bytes when it last had no excess; UINT64_MAX: not known */
    uint64_t excess_bytes; /* as counted in the pool */
    uint64_t sent;         /* sendq.sent at the last look */
    uint64_t taken_ms;     /* when the client last took a message (the node's own time) */
    enum queue_pool pool;
};

static enum queue_pool queue_pool_of(const struct session *s)
{
    return s->partition  ? QUEUE_POOL_REPLICATED_STORE
           : s->expiry_s ? QUEUE_POOL_LOCAL_STORE
                         : QUEUE_POOL_MEMORY;
}

/* A message goes out when the window has room for it. So the newest one in flight dates the last progress. */
static uint64_t last_taken_ms(const struct session *s)
{
    const uint64_t now_ms = s->shard->wall_ms;
    const struct slot *last = s->q->inflight ? sendq_find(s->q, s->q->sent - 1) : NULL;
    if (last && last->sent_at)
        return now_ms - slot_age_ms(last, now_ms);
    return s->conn ? now_ms : 0;
}

/* The session's entry as it would be now, whether it has one or not. */
static struct long_queue long_queue_of(const struct session *s)
{
    const struct sendq *q = s->q;
    struct long_queue l = {.base_bytes = UINT64_MAX, .pool = queue_pool_of(s)};
    if (q->long_at)
        l = s->shard->long_queues.v[q->long_at - 1];
    if (l.sent != q->sent)
        l.taken_ms = q->long_at && s->conn ? s->shard->wall_ms : last_taken_ms(s);
    l.sent = q->sent;
    if (q->queued <= s->shard->settings->queue_len_max)
        l.base_bytes = q->queued_bytes;
    return l;
}

static uint64_t ms_since(uint64_t then_ms, uint64_t now_ms)
{
    return now_ms > then_ms ? now_ms - then_ms : 0;
}

/* For how long the client has been offline or stuck while this shard has served its session. */
static uint64_t idle_ms_of(const struct session *s, const struct long_queue *l)
{
    const struct shard *sh = s->shard;
    if (s->awaits_edge)
        return 0;
    const uint64_t served_ms = s->partition ? ms_since(session_partition(s)->opened_ms, sh->now_ms)
                                            : ms_since(shard_start_ms(sh), sh->wall_ms);
    const uint64_t idle_ms = ms_since(l->taken_ms > s->since_ms ? l->taken_ms : s->since_ms, sh->wall_ms);
    return idle_ms < served_ms ? idle_ms : served_ms;
}

bool long_queue_is_active(const struct session *s, const struct long_queue *l)
{
    return !s->is_dormant && idle_ms_of(s, l) < QUEUE_ACTIVE_MS;
}

/* The excess of the queue at this length and size. The sizes of stored messages are not known, so those
 * within the default length count with the average size at most. */
static uint64_t excess_at(const struct session *s, const struct long_queue *l, uint64_t len, uint64_t bytes)
{
    const struct settings *set = s->shard->settings;
    if (!set->is_queue_len_soft || len <= set->queue_len_max)
        return 0;
    const uint64_t by_average = bytes / len * set->queue_len_max;
    const bool has_base = s->q->queued >= set->queue_len_max && l->base_bytes < by_average;
    return bytes - (has_base ? l->base_bytes : by_average) +
           (len - set->queue_len_max) * queue_pool_overhead(l->pool);
}

static enum queue_claim claim_of(const struct session *s, const struct long_queue *l)
{
    const bool is_taking = (s->conn || s->awaits_edge) && idle_ms_of(s, l) < QUEUE_TAKING_MS;
    return is_taking ? QUEUE_CLAIM_TAKING : QUEUE_CLAIM_IDLE;
}

bool queue_is_stuck(const struct session *s)
{
    const struct long_queue l = long_queue_of(s);
    return claim_of(s, &l) == QUEUE_CLAIM_IDLE;
}

static enum queue_limit limit_of_pool(enum queue_pool pool)
{
    return pool == QUEUE_POOL_MEMORY ? QUEUE_LIMIT_MEMORY : QUEUE_LIMIT_STORE;
}

static struct long_queue *long_queue_get(const struct session *s)
{
    return &s->shard->long_queues.v[s->q->long_at - 1];
}

static enum queue_limit soft_limit_at(const struct session *s, const struct long_queue *l, uint64_t len,
                                      uint64_t bytes)
{
    if (!long_queue_is_active(s, l))
        return QUEUE_LIMIT_LEN;
    const uint64_t share = queue_budget_share(s->shard, l->pool, claim_of(s, l), l->excess_bytes);
    return excess_at(s, l, len, bytes) > share ? limit_of_pool(l->pool) : QUEUE_LIMIT_NONE;
}

enum queue_limit long_queue_limit_at(const struct session *s, const struct long_queue *watched, uint64_t len,
                                     uint64_t bytes)
{
    if (watched)
        return soft_limit_at(s, watched, len, bytes);
    const struct long_queue l = long_queue_of(s);
    return soft_limit_at(s, &l, len, bytes);
}

uint32_t long_queue_len_max(const struct session *s)
{
    const struct settings *set = s->shard->settings;
    const struct sendq *q = s->q;
    if (!set->is_queue_len_soft || q->queued < set->queue_len_max)
        return set->queue_len_max;
    const enum queue_limit limit =
        long_queue_limit_at(s, NULL, q->queued + 1ull, q->queued_bytes + q->queued_bytes / q->queued);
    return limit == QUEUE_LIMIT_LEN ? set->queue_len_max : limit == QUEUE_LIMIT_NONE ? 0 : q->queued;
}

static void excess_set(struct long_queue *l, uint64_t bytes)
{
    queue_budget_count(l->session->shard, l->pool, l->excess_bytes, bytes);
    l->excess_bytes = bytes;
}

const struct long_queue *long_queue_watch(struct session *s)
{
    struct long_queues *all = &s->shard->long_queues;
    struct long_queue l = long_queue_of(s);
    l.session = s;
    if (l.pool != queue_pool_of(s)) { /* a CONNECT has changed the session's expiry */
        excess_set(&l, 0);
        l.pool = queue_pool_of(s);
    }
    if (!s->q->long_at) {
        all->v = mem_room(all->v, all->n, &all->cap, sizeof *all->v);
        s->q->long_at = ++all->n;
    }
    *long_queue_get(s) = l;
    return long_queue_get(s);
}

void long_queue_count_in(struct session *s, size_t message_bytes)
{
    struct long_queue *l = long_queue_get(s);
    excess_set(l, excess_at(s, l, s->q->queued + (message_bytes != 0), s->q->queued_bytes + message_bytes));
}

static bool has_half_of_its_bytes(const struct session *s)
{
    const uint64_t bytes_max = s->shard->settings->queue_bytes_max;
    return bytes_max && s->q->queued_bytes > bytes_max / 2;
}

/* A dormant session without excess has nothing to count, and nobody is warned of it. */
static bool needs_watching(const struct session *s)
{
    const struct settings *set = s->shard->settings;
    if (!set->is_queue_len_soft)
        return !s->is_dormant && has_half_of_its_bytes(s);
    return s->is_dormant ? s->q->queued > set->queue_len_max
                         : s->q->queued >= long_queue_len_min(set) || has_half_of_its_bytes(s);
}

void long_queue_on_loaded(struct session *s)
{
    if (!s->q || session_is_hidden(s) || client_id_is_bridge(session_id(s)) || !needs_watching(s))
        return;
    long_queue_watch(s);
    long_queue_count_in(s, 0);
}

void long_queue_forget(struct session *s)
{
    struct long_queues *all = &s->shard->long_queues;
    if (!s->q->long_at)
        return;
    struct long_queue *l = long_queue_get(s);
    excess_set(l, 0);
    *l = all->v[--all->n];
    l->session->q->long_at = s->q->long_at;
    s->q->long_at = 0;
}

/* A queue without excess is in danger too, if the others have left too little for twice its length. */
static bool has_half_of_its_share(const struct session *s, const struct long_queue *l)
{
    if (l->excess_bytes)
        return queue_budget_is_half_used(s->shard, l->pool, claim_of(s, l));
    return soft_limit_at(s, l, 2ull * s->q->queued, 2 * s->q->queued_bytes) != QUEUE_LIMIT_NONE;
}

static void long_queue_warn(const struct session *s, const struct long_queue *l)
{
    const uint64_t duration_ms =
        QUEUE_WARNING_MS + (uint64_t)s->shard->long_queues.n / QUEUE_VISITS_A_TICK * WHEEL_TICK_MS;
    if (has_half_of_its_bytes(s))
        queue_alarm_raise(s, QUEUE_ALARM_FILLING, QUEUE_LIMIT_BYTES, duration_ms);
    else if (has_half_of_its_share(s, l))
        queue_alarm_raise(s, QUEUE_ALARM_FILLING, limit_of_pool(l->pool), duration_ms);
}

void long_queues_on_settings(struct shard *sh, const struct settings *before)
{
    if (before->is_queue_len_soft != sh->settings->is_queue_len_soft ||
        before->queue_bytes_max != sh->settings->queue_bytes_max)
        sh->long_queues.unsearched = sh->session_slots.n;
}

void long_queues_tick(struct shard *sh)
{
    struct long_queues *all = &sh->long_queues;
    for (unsigned i = 0; i < QUEUE_SEARCHES_A_TICK && all->unsearched; i++) {
        struct session *s = slotmap_at(&sh->session_slots, --all->unsearched);
        if (s)
            long_queue_on_loaded(s);
    }
    queue_budgets_tick(sh);
    if (all->visit_at >= all->n)
        all->visit_at = 0;
    for (unsigned i = 0; i < QUEUE_VISITS_A_TICK && all->visit_at < all->n; i++) {
        struct session *s = all->v[all->visit_at].session;
        if (!needs_watching(s)) {
            long_queue_forget(s);
            continue;
        }
        all->visit_at++;
        const struct long_queue *l = long_queue_watch(s);
        long_queue_count_in(s, 0);
        if (own_rights_of_session(s).is_user_deleted)
            queue_alarms_end(s);
        else if (!session_is_inactive(s) && long_queue_is_active(s, l))
            long_queue_warn(s, l);
    }
}
