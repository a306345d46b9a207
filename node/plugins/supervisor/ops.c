/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/supervisor/supervisor_i.h"

#include "node/core/shard.h"
#include "node/kit/memory_budget.h"
#include "proto/base/check.h"

/* The entry points for other threads (struct plugin_ops): shards and authentication send calls and events,
 * and shards collect their responses. */

enum { EVENT_BACKLOG_BYTES_MAX = 32 << 20 };

/* Returns the buffer for an event, or NULL if the plugin's backlog is too large and the event is dropped.
 * Requests have a higher limit (chain.c). */
static struct buffer *event_buffer(struct plugin *p, uint32_t shard)
{
    struct buffer *out = &channel_of(p, shard)->out;
    if (out->n <= memory_budget_of_worker(EVENT_BACKLOG_BYTES_MAX))
        return out;
    p->n_failed++;
    return NULL;
}

static void on_emit(void *ctx, uint32_t shard, const struct plugin_request *q)
{
    struct supervisor *sup = ctx;
    struct buffer *out;
    pthread_mutex_lock(&sup->lock);
    for (struct plugin *p = sup->plugins; p; p = p->next)
        if (p->state == PLUGIN_RUNNING && p->conf.kind == PLUGIN_MOSQUITTO && (out = event_buffer(p, shard)))
            plugin_put_request(out, PLUGIN_FRAME_EVENT, q);
    pthread_mutex_unlock(&sup->lock);
}

static void on_emit_hook(void *ctx, uint32_t shard, const struct plugin_hook_event *t)
{
    struct supervisor *sup = ctx;
    struct buffer *out;
    pthread_mutex_lock(&sup->lock);
    for (struct plugin *p = sup->plugins; p; p = p->next)
        if (p->state == PLUGIN_RUNNING && p->hooks >> t->hook & 1 && (out = event_buffer(p, shard)))
            plugin_put_hook_event(out, t);
    pthread_mutex_unlock(&sup->lock);
}

/* Writes the shard's channels. Returns true if one is full or broken, which the supervisor thread has to
 * handle. */
static bool channels_write(struct supervisor *sup, uint32_t shard)
{
    bool is_stuck = false;
    for (struct plugin *p = sup->plugins; p; p = p->next) {
        struct channel *ch = channel_of(p, shard);
        is_stuck |= ch->fd >= 0 && ch->out.n && (!channel_write(ch) || ch->out.n);
    }
    return is_stuck;
}

static bool has_mail(const struct supervisor *sup)
{
    bool is_left = !list_is_empty(&sup->done);
    for (uint32_t i = 0; i < sup->conf.shards; i++)
        is_left |= sup->bags[i] || !list_is_empty(&sup->completed[i]);
    return is_left;
}

static void on_flush(void *ctx, uint32_t shard)
{
    struct supervisor *sup = ctx;
    pthread_mutex_lock(&sup->lock);
    bool is_stuck = channels_write(sup, shard), is_left = has_mail(sup);
    pthread_mutex_unlock(&sup->lock);
    if (is_left)
        chain_deliver(sup);
    if (is_stuck)
        supervisor_wake(sup);
}

bool supervisor_poll(void *ctx, struct shard *sh)
{
    struct supervisor *sup = ctx;
    struct list completed, *l;
    uint32_t shard = shard_number(sh);
    bool is_ending = false;
    if (!__atomic_load_n(&sup->channels_n, __ATOMIC_RELAXED))
        return false;
    list_init(&completed);
    pthread_mutex_lock(&sup->lock);
    for (struct plugin *p = sup->plugins; p; p = p->next) {
        struct channel *ch = &p->channels[shard];
        if (ch->fd < 0 || list_is_empty(&ch->pending))
            continue;
        /* A broken channel is left to the supervisor thread: the primary channel is broken, too. */
        channel_read(sup, p, ch);
        is_ending |= p->state == PLUGIN_STOPPING;
    }
    is_ending |= channels_write(sup, shard); /* the responses may have led to requests for the next plugin */
    list_splice(&completed, &sup->completed[shard]);
    bool is_left = has_mail(sup), has_responses = !list_is_empty(&completed);
    pthread_mutex_unlock(&sup->lock);
    while ((l = list_pop(&completed)))
        plugin_on_response(sh, container_of(l, struct plugin_call, link));
    if (is_left)
        chain_deliver(sup);
    if (is_ending)
        supervisor_wake(sup);
    return has_responses;
}

static uint64_t on_commands(void *ctx, uint64_t announced)
{
    struct supervisor *sup = ctx;
    pthread_mutex_lock(&sup->lock);
    if (announced > sup->commands_announced)
        sup->commands_announced = announced;
    uint64_t n = sup->commands_announced;
    pthread_mutex_unlock(&sup->lock);
    return n;
}

static void on_control(void *ctx, const struct plugin_request *q, uint64_t number)
{
    struct supervisor *sup = ctx;
    on_commands(sup, number);
    struct plugin_call *call = plugin_call_new(q, 0);
    call->is_allowed_by_default = call->is_replayed = true;
    call->number = number;
    chain_call(sup, call);
    on_flush(sup, 0);
}

static bool on_checks_clients(void *ctx)
{
    const struct supervisor *sup = ctx;
    return __atomic_load_n(&sup->active_events, __ATOMIC_RELAXED) >> PLUGIN_EVT_AUTH & 1;
}

struct plugin_ops supervisor_ops_of(struct supervisor *sup)
{
    return (struct plugin_ops){.ctx = sup,
                               .call = chain_call,
                               .checks_clients = on_checks_clients,
                               .emit = on_emit,
                               .flush = on_flush,
                               .control = on_control,
                               .commands = on_commands,
                               .emit_hook = on_emit_hook};
}

const struct plugin_ops *supervisor_ops(struct supervisor *sup)
{
    return &sup->ops;
}
