/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/queue/alarms.h"

#include "node/core/session/session.h"

static struct queue_alarm *queue_alarm_find(struct shard *sh, enum queue_alarm_kind kind, uint32_t id_hash)
{
    for (unsigned i = 0; i < QUEUE_ALARMS_MAX; i++) {
        struct queue_alarm *a = &sh->queue_alarms.v[kind][i];
        if (a->id_hash == id_hash && sh->now_ms < a->until_ms)
            return a;
    }
    return NULL;
}

static struct queue_alarm *queue_alarm_add(const struct session *s, enum queue_alarm_kind kind)
{
    struct queue_alarms *all = &s->shard->queue_alarms;
    for (unsigned i = 0; i < QUEUE_ALARMS_MAX; i++) {
        struct queue_alarm *a = &all->v[kind][i];
        if (s->shard->now_ms < a->until_ms)
            continue;
        *a = (struct queue_alarm){.id_hash = s->hash};
        log_escape(a->client_id, session_id(s));
        __atomic_store_n(&all->has_any, true, __ATOMIC_RELAXED);
        return a;
    }
    return NULL;
}

void queue_alarm_raise(const struct session *s, enum queue_alarm_kind kind, enum queue_limit limit,
                       uint64_t duration_ms)
{
    struct queue_alarm *a = queue_alarm_find(s->shard, kind, s->hash);
    a = a ? a : queue_alarm_add(s, kind);
    if (!a)
        return;
    a->until_ms = s->shard->now_ms + duration_ms;
    a->messages = kind == QUEUE_ALARM_FILLING ? s->q->queued : a->messages + 1;
    a->limit = limit;
}

void queue_alarms_end(const struct session *s)
{
    for (enum queue_alarm_kind kind = 0; kind < QUEUE_ALARM_KINDS; kind++) {
        struct queue_alarm *a = queue_alarm_find(s->shard, kind, s->hash);
        if (a)
            a->until_ms = 0;
    }
}

bool queue_alarms_exist(const struct node *n, uint32_t shard)
{
    return __atomic_load_n(&n->shards[shard]->queue_alarms.has_any, __ATOMIC_RELAXED);
}

void queue_alarms_each(struct shard *sh,
                       void (*fn)(void *ctx, enum queue_alarm_kind kind, const struct queue_alarm *alarm),
                       void *ctx)
{
    bool has_any = false;
    for (enum queue_alarm_kind kind = 0; kind < QUEUE_ALARM_KINDS; kind++) {
        for (unsigned i = 0; i < QUEUE_ALARMS_MAX; i++) {
            const struct queue_alarm *a = &sh->queue_alarms.v[kind][i];
            if (sh->now_ms >= a->until_ms)
                continue;
            has_any = true;
            if (kind != QUEUE_ALARM_FILLING || !queue_alarm_find(sh, QUEUE_ALARM_FULL, a->id_hash))
                fn(ctx, kind, a);
        }
    }
    __atomic_store_n(&sh->queue_alarms.has_any, has_any, __ATOMIC_RELAXED);
}
