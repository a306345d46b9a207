/* SPDX-License-Identifier: Apache-2.0 */
/* Scenarios in which the broker keeps messages: retained, and queued for offline sessions. */
#include "bench/load/scenario.h"

#include "bench/load/clock.h"
#include "bench/load/die.h"
#include "bench/load/traffic.h"

#include <stdio.h>

#define REPLAYS_MIN   3 /* as many, and as long, at least */
#define REPLAY_MIN_NS 500000000u

/* One subscriber has them all; of several, each has the devices of its plant. */
static uint32_t retained_topic(uint32_t stream, char *buf, size_t size, void *arg)
{
    const uint32_t *subscribers = arg;
    snprintf(buf, size, "retained/%u/device/%u/state", stream % (*subscribers > 1 ? *subscribers : 100),
             stream);
    return stream % *subscribers;
}

static uint32_t queue_topic(uint32_t stream, char *buf, size_t size, void *arg)
{
    const uint32_t *subscribers = arg;
    snprintf(buf, size, "queue/%u/from/%u", stream % *subscribers, stream);
    return stream % *subscribers;
}

/* Answered after the last acknowledgement was read. */
static void subscribers_ping(struct traffic *t)
{
    for (uint32_t i = 0; i < t->subscriber_count; i++)
        client_ping(&t->subscribers[i].client);
    traffic_settle_subscribers(t);
}

static int traffic_has_all(void *arg)
{
    const struct traffic *t = arg;
    return t->deliveries >= t->stream_count || t->bench->verdict.closed;
}

/* All retained messages to new subscribers, which stay. */
static void retained_replay(struct traffic *t)
{
    struct bench *b = t->bench;
    t->deliveries = 0;
    for (uint32_t i = 0; i < t->stream_count; i++)
        t->streams[i].expected = 0;
    traffic_open_subscribers(t, 1);
    for (uint32_t i = 0; i < t->subscriber_count; i++) {
        char filter[64] = "retained/#";
        if (t->subscriber_count > 1)
            snprintf(filter, sizeof(filter), "retained/%u/device/+/state", i);
        client_subscribe(&t->subscribers[i].client, filter, t->sub_qos);
    }
    if (!bench_until(b, traffic_has_all, t, (uint64_t)b->opts.timeout_ms * 1000000u))
        b->verdict.missing += t->stream_count - t->deliveries; /* not done: fewer */
    traffic_settle_subscribers(t); /* what is queued behind is sent, and read by the broker, before the end */
    subscribers_ping(t);
}

static void retained_store(struct traffic *t, struct traffic_spec *spec)
{
    struct bench *b = t->bench;
    struct broker_usage from, to;
    struct broker_memory before, after;
    pid_t pid = (pid_t)b->opts.pid;
    traffic_open_publishers(t);
    broker_memory_get(pid, &before);
    broker_usage_get(pid, &from);
    traffic_store(t, spec->streams / spec->publishers);
    broker_usage_get(pid, &to);
    broker_usage_add_trailing(pid, &to);
    broker_memory_get(pid, &after);
    report_usage(&b->report, "store_", spec->streams, &from, &to);
    report_memory(&b->report, spec->streams, &before, &after);
}

/* Again and again, so that there is something to measure. The last subscribers stay. */
static void retained_replays(struct traffic *t)
{
    struct bench *b = t->bench;
    struct broker_usage from, to;
    pid_t pid = (pid_t)b->opts.pid;
    uint64_t replays = 0;
    broker_usage_get(pid, &from);
    while ((replays < REPLAYS_MIN || clock_now_ns() < from.wall_ns + REPLAY_MIN_NS) && !b->verdict.missing &&
           !b->verdict.closed) {
        for (uint32_t i = 0; i < t->subscriber_count; i++)
            client_close(&t->subscribers[i].client);
        retained_replay(t);
        replays++;
    }
    broker_usage_get(pid, &to);
    broker_usage_add_trailing(pid, &to);
    report_usage(&b->report, "replay_", t->stream_count * replays, &from, &to);
}

/* Stores them and has them read. spec lives as long as t. */
static void retained_begin(struct traffic *t, struct bench *b, struct traffic_spec *spec,
                           uint32_t subscribers, uint32_t count)
{
    *spec = (struct traffic_spec){
        .publishers = opts_or(b->opts.pubs, 50),
        .subscribers = opts_or(b->opts.subs, subscribers),
        .batch = opts_or(b->opts.batch, 16),
        .qos = opts_qos_or(b->opts.qos, 1),
        .sub_qos = opts_qos_or(b->opts.sub_qos, 0),
        .is_retained = 1,
        .topic = retained_topic,
        .arg = &spec->subscribers,
    };
    spec->streams = opts_or(b->opts.count, count) / spec->publishers * spec->publishers;
    spec->window = opts_or(b->opts.window, b->opts.rate ? 1000 : spec->batch);
    traffic_init(t, b, spec);
    retained_store(t, spec);
    retained_replays(t);
}

void run_retained(struct bench *b)
{
    struct traffic t;
    struct traffic_spec spec;
    retained_begin(&t, b, &spec, 1, 100000);
    traffic_fini(&t);
}

void run_dashboards(struct bench *b)
{
    struct traffic t;
    struct traffic_spec spec;
    retained_begin(&t, b, &spec, 100, 10000);
    t.is_retained = false; /* what comes to a subscription that is there has no RETAIN */
    for (uint32_t i = 0; i < t.publisher_count; i++)
        t.publishers[i].received = t.publishers[i].sent;
    traffic_run(&t);
    traffic_fini(&t);
}

static int queue_is_drained(void *arg)
{
    struct traffic *t = arg;
    uint64_t sent = 0;
    for (uint32_t i = 0; i < t->publisher_count; i++)
        sent += t->publishers[i].sent;
    return t->deliveries >= sent || t->bench->verdict.closed;
}

static void queue_drain(struct traffic *t, uint64_t count)
{
    struct bench *b = t->bench;
    traffic_open_subscribers(t, 0);
    for (uint32_t i = 0; i < t->subscriber_count; i++)
        if (!t->subscribers[i].client.has_session)
            die("the broker kept no session");
    if (!bench_until(b, queue_is_drained, t, (uint64_t)b->opts.timeout_ms * 1000000u))
        b->verdict.missing += count - t->deliveries;
    subscribers_ping(t);
}

/* Sessions that earlier runs left behind would bring their messages along. */
static void queue_prepare(struct traffic *t)
{
    traffic_open_subscribers(t, 1);
    for (uint32_t i = 0; i < t->subscriber_count; i++)
        client_close(&t->subscribers[i].client);
    traffic_open_subscribers(t, 0);
    for (uint32_t i = 0; i < t->subscriber_count; i++) {
        char filter[64];
        snprintf(filter, sizeof(filter), "queue/%u/#", i);
        client_subscribe(&t->subscribers[i].client, filter, t->sub_qos);
    }
    traffic_settle_subscribers(t);
    for (uint32_t i = 0; i < t->subscriber_count; i++)
        client_close(&t->subscribers[i].client);
}

/* How many queues have got a message. */
static uint32_t queues_used(const struct traffic *t)
{
    uint32_t used = 0;
    for (uint32_t queue = 0; queue < t->subscriber_count; queue++) {
        uint64_t sent = 0;
        for (uint32_t s = queue; s < t->stream_count; s += t->subscriber_count)
            sent += t->streams[s].sent;
        used += sent > 0;
    }
    return used;
}

void run_queue(struct bench *b)
{
    struct traffic t;
    struct broker_usage from, to;
    struct broker_memory before, after;
    pid_t pid = (pid_t)b->opts.pid;
    struct traffic_spec spec = {
        .publishers = opts_or(b->opts.pubs, 50),
        .subscribers = opts_or(b->opts.subs, 1),
        .batch = opts_or(b->opts.batch, 16),
        .qos = opts_qos_or(b->opts.qos, 1),
        .sub_qos = opts_qos_or(b->opts.sub_qos, opts_qos_or(b->opts.qos, 1)),
        .topic = queue_topic,
    };
    uint64_t each = opts_or(b->opts.count, 100000) / spec.publishers;
    /* Each queue has a stream. A publisher with several streams picks one at random for each message. */
    spec.streams = (spec.subscribers + spec.publishers - 1) / spec.publishers * spec.publishers;
    spec.window = opts_or(b->opts.window, spec.batch);
    spec.arg = &spec.subscribers;
    traffic_init(&t, b, &spec);
    queue_prepare(&t);
    traffic_open_publishers(&t);
    broker_memory_get(pid, &before);
    broker_usage_get(pid, &from);
    traffic_store(&t, each);
    broker_usage_get(pid, &to);
    broker_usage_add_trailing(pid, &to);
    broker_memory_get(pid, &after);
    report_usage(&b->report, "store_", each * spec.publishers, &from, &to);
    report_memory(&b->report, each * spec.publishers, &before, &after);
    report_add(&b->report, "queues", queues_used(&t));
    broker_usage_get(pid, &from);
    queue_drain(&t, each * spec.publishers);
    broker_usage_get(pid, &to);
    broker_usage_add_trailing(pid, &to);
    report_usage(&b->report, "drain_", each * spec.publishers, &from, &to);
    traffic_drain(&t);
    traffic_fini(&t);
}
