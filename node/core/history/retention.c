/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/retention.h"

#include "node/core/clock/date.h"
#include "node/core/partition/alone.h"
#include "node/core/partition/state.h"
#include "node/core/queue/budget.h"
#include "node/core/session/queue_disk.h"
#include "proto/base/mem.h"

#include <stdio.h>

enum {
    RETENTION_MS = 1000,
    TRIMMED_MS = 60000,
    EXCESS_BYTES = 256 << 10, /* a history that is so much too large does not wait for that interval */
    TURN_MESSAGES = 1000,
    TURN_BYTES = 1 << 20,
    BATCH_CHUNKS = 8192,   /* deleted in one batch, about */
    BATCH_BYTES = 2 << 20, /* likewise, beyond what the batch records: all clients wait for a large one */
};

struct history_trim {
    char name[HISTORY_NAME_MAX + 1];
    uint64_t until_ms;
};

bool history_is_trimmed(const struct shard *sh, struct bytes name)
{
    const struct histories *all = sh->histories;
    for (uint32_t i = 0; i < all->trims_n; i++)
        if (sh->now_ms < all->trims[i].until_ms && bytes_eq(bytes_str(all->trims[i].name), name))
            return true;
    return false;
}

/* Takes the first entry that has expired or has this name, or else a new one. */
static void trim_note(struct shard *sh, struct bytes name)
{
    struct histories *all = sh->histories;
    uint32_t i = 0;
    while (i < all->trims_n && sh->now_ms < all->trims[i].until_ms &&
           !bytes_eq(bytes_str(all->trims[i].name), name))
        i++;
    if (i == all->trims_n)
        all->trims = mem_room(all->trims, all->trims_n++, &all->trims_cap, sizeof *all->trims);
    snprintf(all->trims[i].name, sizeof all->trims[i].name, "%.*s", (int)name.n, (const char *)name.p);
    all->trims[i].until_ms = sh->now_ms + TRIMMED_MS;
}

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

/* Returns true if the next turn has more to drop. */
static bool history_trim(struct history *h)
{
    struct session *s = h->session;
    struct sendq *q = s->q;
    uint64_t messages = 0, bytes = 0;
    bool is_trimmed = false;
    for (; messages < TURN_MESSAGES && bytes < TURN_BYTES && !batch_is_full(h); messages++) {
        const struct slot *slot = history_oldest(h);
        const bool is_within_limits =
            slot && !h->deleter.id && q->queued_bytes <= h->stored.bytes_max &&
            oldest_ages_from(h, slot->msg) + h->stored.age_ms_max > s->shard->wall_ms;
        if (!slot || (is_within_limits && q->queued_bytes <= h->space_bytes)) {
            h->is_retention_due = false;
            break;
        }
        if (is_within_limits) {
            COUNT(s->shard, HISTORY_TRIMMED);
            is_trimmed = true;
        }
        if (slot_position(slot) > h->stored.dropped)
            h->stored.dropped = slot_position(slot);
        bytes += msg_size(slot->msg);
        h->batch_bytes += msg_size(slot->msg);
        sendq_count_out(q, slot);
        sendq_done(q, q->sent++);
    }
    if (is_trimmed)
        trim_note(s->shard, history_name(h));
    if (messages) {
        persist_session(s);
        persist_touch(s);
    }
    return h->is_retention_due && messages;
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

/* A message takes more of the store than its size, and the store's usage lags behind. So in each interval the
 * histories take a part of the free space, and give back a part of what is lacking. */
static uint64_t space_of(const struct history *h, uint64_t used, uint64_t max)
{
    const struct partition *p = session_partition(h->session);
    const uint64_t bytes = h->session->q->queued_bytes, count = h->session->shard->settings->histories_n;
    const uint64_t limit = history_store_limit(max);
    const uint64_t parts = p ? 4 : 2;
    used += p ? history_second_copy_bytes(bytes) : 0;
    if (used > limit)
        return bytes - ((used - limit) / parts < bytes / 2 ? (used - limit) / parts : bytes / 2);
    if (p && p->is_full) /* the other replicas are full */
        return bytes - bytes / 16;
    return bytes + (limit - used) / parts / (count ? count : 1);
}

/* Long queues may use half of the margin that histories leave, and no history shrinks for that. */
static struct store_space space_beside_queues(const struct shard *sh)
{
    const bool is_local = node_is_alone(sh);
    struct store_space space = store_space_get(&sh->node->conf.space, is_local);
    const uint64_t half_margin = (space.usable_bytes - history_store_limit(space.usable_bytes)) / 2;
    const uint64_t excess =
        queue_budget_used(sh, is_local ? QUEUE_POOL_LOCAL_STORE : QUEUE_POOL_REPLICATED_STORE);
    const uint64_t ignored = excess < half_margin ? excess : half_margin;
    space.used_bytes -= ignored < space.used_bytes ? ignored : space.used_bytes;
    return space;
}

void histories_retain(struct shard *sh)
{
    struct histories *all = sh->histories;
    const bool is_due = sh->now_ms >= all->look_ms && !list_is_empty(&all->all);
    const struct store_space space = is_due ? space_beside_queues(sh) : (struct store_space){0};
    if (is_due)
        all->look_ms = sh->now_ms + RETENTION_MS;
    list_each (l, &all->all) {
        struct history *h = container_of(l, struct history, link);
        if (!history_is_running(h))
            continue;
        if (space.usable_bytes)
            h->space_bytes = space_of(h, space.used_bytes, space.usable_bytes);
        const uint64_t bytes_max =
            h->space_bytes < h->stored.bytes_max ? h->space_bytes : h->stored.bytes_max;
        h->is_retention_due |= is_due || h->session->q->queued_bytes > bytes_max + EXCESS_BYTES;
    }
    if (!all->is_retention_called)
        trim_all(sh, NULL);
}
