/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/monitor.h"

#include "node/admin/env.h"
#include "node/admin/kit/samples.h"
#include "node/admin/kit/numbers.h"
#include "node/admin/replica/replica.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <stdlib.h>

enum { LOOK_MS_MIN = 1000, RATE_MS_MIN = SAMPLES_INTERVAL_MS / 2 };

static const char *const flows[SAMPLE_FLOWS] = {"messages.received",
                                                "messages.sent",
                                                "messages.dropped",
                                                "messages.stored",
                                                "bytes.received",
                                                "bytes.sent",
                                                "messages.dropped.no_subscribers"};
static const char *const rate_names[SAMPLE_FLOWS] = {
    "received_msg_rate",   "sent_msg_rate",   "dropped_msg_rate",       "persisted_rate",
    "received_bytes_rate", "sent_bytes_rate", "no_subscribers_msg_rate"};
static const char *const counts[SAMPLE_VALUES - SAMPLE_FLOWS] = {
    "live_connections.count", "live_connections.count", "sessions.count",
    "subscriptions.count",    "topics.count",           "retained.count"};

/* Flows since the start, and counts, in the order of a sample's values. */
struct look {
    uint64_t mono_ms;
    uint64_t v[SAMPLE_VALUES];
};

struct monitor {
    struct admin_env *env;
    struct samples *samples;
    struct replica *replica;
    struct event *tick;
    struct look ticks[2]; /* of the last two samples, the older one first */
    struct look last;
};

static void look(struct monitor *m, struct look *l)
{
    const struct figures *f = &m->env->figures;
    figures_gather(&m->env->figures);
    l->mono_ms = mono_ms();
    for (int i = 0; i < SAMPLE_FLOWS; i++)
        l->v[i] = numbers_find(f->metrics, f->metrics_n, flows[i]);
    for (int i = SAMPLE_FLOWS; i < SAMPLE_VALUES; i++)
        l->v[i] = numbers_find(f->stats, f->stats_n, counts[i - SAMPLE_FLOWS]);
}

/* Nodes sample at the same times, so that their samples can be added up. A timer may be a moment early: its
 * time does not come once more then. */
static void tick_next(struct monitor *m, uint32_t least_ms)
{
    uint64_t ms = SAMPLES_INTERVAL_MS - wall_ms() % SAMPLES_INTERVAL_MS;
    ms += ms < least_ms ? SAMPLES_INTERVAL_MS : 0;
    struct timeval tv = {.tv_sec = (time_t)(ms / 1000), .tv_usec = (suseconds_t)(ms % 1000) * 1000};
    CHECK(event_add(m->tick, &tv) == 0);
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    struct monitor *m = arg;
    const char *node = node_conf(m->env->conf.node)->name;
    struct sample s = {.at_ms =
                           (wall_ms() + SAMPLES_INTERVAL_MS / 2) / SAMPLES_INTERVAL_MS * SAMPLES_INTERVAL_MS};
    (void)fd;
    (void)what;
    m->ticks[0] = m->ticks[1];
    look(m, &m->ticks[1]);
    for (int i = 0; i < SAMPLE_VALUES; i++)
        s.v[i] = m->ticks[1].v[i] - (i < SAMPLE_FLOWS ? m->ticks[0].v[i] : 0);
    samples_add(m->samples, node, &s);
    replica_tell(m->replica, samples_item(node, &s), NULL, NULL);
    tick_next(m, SAMPLES_INTERVAL_MS / 2);
}

struct monitor *monitor_new(struct admin_env *env, struct samples *samples, struct replica *replica)
{
    struct monitor *m = mem_zalloc(sizeof *m);
    m->env = env;
    m->samples = samples;
    m->replica = replica;
    look(m, &m->last);
    m->ticks[0] = m->ticks[1] = m->last;
    m->tick = event_new(env->base, -1, 0, on_tick, m);
    CHECK(m->tick);
    tick_next(m, 0);
    return m;
}

void monitor_free(struct monitor *m)
{
    if (!m)
        return;
    event_free(m->tick);
    free(m);
}

/* A tenth counts where there is little. */
static json_t *rate_of(uint64_t n, uint64_t ms)
{
    return json_of_tenths(ms ? (n * 10000 + ms / 2) / ms : 0);
}

json_t *monitor_current(struct monitor *m)
{
    json_t *o = json_object();
    uint64_t now_ms = mono_ms();
    if (now_ms - m->last.mono_ms >= LOOK_MS_MIN)
        look(m, &m->last);
    const struct look *since = &m->ticks[m->last.mono_ms >= m->ticks[1].mono_ms + RATE_MS_MIN];
    uint64_t ms = m->last.mono_ms > since->mono_ms ? m->last.mono_ms - since->mono_ms : 0;
    for (int i = 0; i < SAMPLE_FLOWS; i++)
        json_put(o, rate_names[i], rate_of(ms ? m->last.v[i] - since->v[i] : 0, ms));
    for (int i = SAMPLE_FLOWS; i < SAMPLE_VALUES; i++)
        json_put(o, sample_name(i), json_of_u64(m->last.v[i]));
    return o;
}
