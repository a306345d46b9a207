/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the alarms about clients' queues. */
#include "node/admin/module.h"

#include "node/admin/command.h"
#include "node/admin/kit/ask.h"
#include "node/core/queue/alarms.h"

enum { ALARM_QUEUE_FILLING, ALARM_QUEUE_FULL, ALARM_QUEUE_CAPPED };
static const struct alarm_help queue_alarms[] = {
    [ALARM_QUEUE_FILLING] =
        {
            "Queues",
            "queue_filling/CLIENTID",
            LEVEL_HINT,
            "A client that is connected, or was within 15 minutes, has used half of the space for its queue.",
            "Start the client, or let it read faster: `covey ctl why client CLIENTID` says what it waits "
            "for. "
            "The alarm's message names the limit.",
        },
    [ALARM_QUEUE_FULL] =
        {
            "Queues",
            "queue_full/CLIENTID",
            LEVEL_CRITICAL,
            "A client that is connected, or was within 15 minutes, has lost messages in the last minute. A "
            "node names at most 8 such clients.",
            "Start the client, or let it read faster. Raise `mqtt.max_mqueue_bytes`, or add disk space or "
            "memory, as the alarm's message says. If the client is gone for good, run `covey ctl sessions "
            "discard CLIENTID`.",
        },
    [ALARM_QUEUE_CAPPED] =
        {
            "Queues",
            "queue_capped/CLIENTID",
            LEVEL_HINT,
            "A client that is connected, or was within 15 minutes, has lost messages in the last minute, "
            "because `mqtt.max_mqueue_len` is set.",
            "Unless that is meant, remove the key from the file, or run `covey ctl config unset "
            "mqtt.max_mqueue_len`. The default does not limit such a client.",
        },
    {0},
};

struct queues_check {
    struct alarms *alarms;
    uint64_t wall_ms;
    struct queue_alarm found[QUEUE_ALARM_KINDS][QUEUE_ALARMS_MAX]; /* on all shards */
    unsigned found_n[QUEUE_ALARM_KINDS];
};

static void filling_raise(const struct queues_check *c, const struct queue_alarm *a)
{
    const struct alarm_help *kind = &queue_alarms[ALARM_QUEUE_FILLING];
    const unsigned long long n = a->messages;
    if (a->limit == QUEUE_LIMIT_BYTES)
        alarm_on(c->alarms, c->wall_ms, kind, a->client_id,
                 "The queue has a length of %llu, and more than half of mqtt.max_mqueue_bytes", n);
    else if (a->limit == QUEUE_LIMIT_MEMORY)
        alarm_on(
            c->alarms, c->wall_ms, kind, a->client_id,
            "The queue has a length of %llu, and long queues are running out of their share of the memory",
            n);
    else
        alarm_on(
            c->alarms, c->wall_ms, kind, a->client_id,
            "The queue has a length of %llu, and long queues are running out of their share of the store", n);
}

static void full_raise(const struct queues_check *c, const struct queue_alarm *a)
{
    const struct alarm_help *kind = &queue_alarms[ALARM_QUEUE_FULL];
    const unsigned long long n = a->messages;
    if (a->limit == QUEUE_LIMIT_BYTES)
        alarm_on(c->alarms, c->wall_ms, kind, a->client_id,
                 "The queue has dropped %llu of its messages: raise mqtt.max_mqueue_bytes", n);
    else if (a->limit == QUEUE_LIMIT_MEMORY)
        alarm_on(
            c->alarms, c->wall_ms, kind, a->client_id,
            "The queue has dropped %llu of its messages: add memory, or give the client a persistent session",
            n);
    else
        alarm_on(c->alarms, c->wall_ms, kind, a->client_id,
                 "The queue has dropped %llu of its messages: add disk space, or raise storage.map_size", n);
}

static void capped_raise(const struct queues_check *c, const struct queue_alarm *a)
{
    alarm_note(c->alarms, c->wall_ms, &queue_alarms[ALARM_QUEUE_CAPPED], a->client_id,
               "The queue has dropped %llu of its messages: unset or raise mqtt.max_mqueue_len",
               (unsigned long long)a->messages);
}

static void on_queue_alarm(void *check, enum queue_alarm_kind kind, const struct queue_alarm *a)
{
    struct queues_check *c = check;
    if (c->found_n[kind] < QUEUE_ALARMS_MAX)
        c->found[kind][c->found_n[kind]++] = *a;
}

static void queue_alarms_gather(struct shard *sh, void *check)
{
    queue_alarms_each(sh, on_queue_alarm, check);
}

static void queue_alarms_check(struct admin_env *env, uint64_t wall_ms)
{
    static void (*const raisers[])(const struct queues_check *c,
                                   const struct queue_alarm *a) = {[QUEUE_ALARM_FILLING] = filling_raise,
                                                                   [QUEUE_ALARM_FULL] = full_raise,
                                                                   [QUEUE_ALARM_CAPPED] = capped_raise};
    struct queues_check c = {.alarms = &env->alarms, .wall_ms = wall_ms};
    shards_ask_if(env->conf.io, env->conf.node, queue_alarms_exist, queue_alarms_gather, &c);
    for (unsigned kind = 0; kind < QUEUE_ALARM_KINDS; kind++)
        for (unsigned i = 0; i < c.found_n[kind]; i++)
            raisers[kind](&c, &c.found[kind][i]);
}

const struct admin_module queues_module = {
    .alarms = {queue_alarms},
    .tick = queue_alarms_check,
};
