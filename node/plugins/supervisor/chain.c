/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/supervisor/supervisor_i.h"

#include "node/kit/memory_budget.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "sdk/covey_plugin.h"

#include <stdio.h>
#include <stdlib.h>

/* The plugin chain. A call goes from plugin to plugin in Mosquitto's order: for each event, to every plugin
 * that has registered for it until one decides; then on to the next event. Consecutive events for the same
 * plugin share one request. */

enum { OUT_BYTES_MAX = 256 << 20 };

/* The latency of the first TIMED_FIRST requests is measured, then that of one in TIMED_EACH: reading the
 * clock costs more than sending the request. */
enum { TIMED_FIRST = 1024, TIMED_EACH = 16 };

static const unsigned order[] = {
    PLUGIN_EVT_PSK,     PLUGIN_EVT_EXT_AUTH_START, PLUGIN_EVT_EXT_AUTH_CONTINUE, PLUGIN_EVT_AUTH,
    PLUGIN_EVT_ACL,     PLUGIN_EVT_CONTROL,        PLUGIN_EVT_SUBSCRIBE,         PLUGIN_EVT_UNSUBSCRIBE,
    PLUGIN_EVT_MESSAGE, PLUGIN_EVT_READ,           PLUGIN_EVT_MESSAGE_OUT};
enum { ORDER_N = sizeof order / sizeof order[0] };

#define CLIENT_EVENTS                                                                                   \
    (PLUGIN_BIT(PLUGIN_EVT_PSK) | PLUGIN_BIT(PLUGIN_EVT_AUTH) | PLUGIN_BIT(PLUGIN_EVT_EXT_AUTH_START) | \
     PLUGIN_BIT(PLUGIN_EVT_EXT_AUTH_CONTINUE))

static bool listens(const struct plugin *p, unsigned event)
{
    return (p->state == PLUGIN_RUNNING ? p->events : plugin_fail_closed_events(p)) >> event & 1;
}

static struct plugin *next_of(const struct supervisor *sup, unsigned event, uint32_t after)
{
    struct plugin *p = sup->plugins;
    while (p && (p->number <= after || !listens(p, event)))
        p = p->next;
    return p;
}

/* ---- completing a call ------------------------------------------------------------------------------ */

static void finish(struct supervisor *sup, struct plugin_call *call, enum plugin_verdict verdict)
{
    call->verdict = verdict;
    list_push(call->done ? &sup->done : &sup->completed[call->shard], &call->link);
}

static void refuse(struct supervisor *sup, struct plugin_call *call, enum plugin_verdict verdict,
                   enum reason code, const char *text)
{
    call->code = code;
    snprintf(call->text, sizeof call->text, "%s", text);
    finish(sup, call, verdict);
}

/* Completes a call that has reached the end of the chain without a refusal. */
static void finish_undecided(struct supervisor *sup, struct plugin_call *call)
{
    if (call->is_deferred)
        refuse(sup, call, PLUGIN_DENY, RC_NOT_AUTHORIZED, "No plugin allows it");
    else if (call->q.events & CLIENT_EVENTS) /* changing a client's username does not authenticate it */
        finish(sup, call, call->is_granted ? PLUGIN_ALLOW : PLUGIN_IGNORE);
    else
        finish(sup, call, call->changed || call->is_granted ? PLUGIN_ALLOW : PLUGIN_IGNORE);
}

/* ---- advancing along the chain ---------------------------------------------------------------------- */

/* Returns the events that plugin p gets in one request: order[at], and the events after it for as long as no
 * other plugin comes in between. */
static uint32_t batched_events(const struct supervisor *sup, const struct plugin *p,
                               const struct plugin_call *call, size_t at)
{
    uint32_t events = PLUGIN_BIT(order[at]);
    for (size_t i = at + 1;
         call->remaining_events & ~events && i < ORDER_N && !next_of(sup, order[i - 1], p->number); i++) {
        if (!(call->remaining_events >> order[i] & 1))
            continue;
        const struct plugin *first = next_of(sup, order[i], 0);
        bool is_alone = order[i] != PLUGIN_EVT_CONTROL || !next_of(sup, order[i], p->number);
        if (first && (first != p || !is_alone))
            break;
        events |= first ? PLUGIN_BIT(order[i]) : 0;
    }
    return events;
}

static void fail(struct supervisor *sup, struct plugin_call *call, const struct plugin *p)
{
    char text[96];
    if (call->q.access == PLUGIN_UNSUBSCRIBE) { /* a failed plugin never blocks an UNSUBSCRIBE */
        finish(sup, call, PLUGIN_IGNORE);
        return;
    }
    snprintf(text, sizeof text, "The plugin %.60s does not answer", p->conf.name);
    refuse(sup, call, PLUGIN_DENY,
           call->q.events & CLIENT_EVENTS ? RC_SERVER_UNAVAILABLE : RC_IMPLEMENTATION_SPECIFIC, text);
}

static void send(struct supervisor *sup, struct plugin *p, struct plugin_call *call, uint32_t events)
{
    struct channel *ch = channel_of(p, call->shard);
    struct plugin_request q = call->q;
    call->q.id = q.id = ++sup->last_id;
    call->position = p->number;
    call->remaining_events &= ~events;
    call->sent_events = events;
    bool is_timed = p->n_asked < TIMED_FIRST || p->n_asked % TIMED_EACH == 0;
    call->sent_us = is_timed ? clock_us(CLOCK_MONOTONIC) : 0;
    call->until_ms = clock_ms(CLOCK_MONOTONIC_COARSE) + p->conf.timeout_ms;
    q.events = events;
    q.reason = call->is_granted || (call->is_allowed_by_default && !call->is_deferred);
    plugin_put_request(&ch->out, call->is_replayed ? PLUGIN_FRAME_REPLAY : PLUGIN_FRAME_REQUEST, &q);
    list_push(&ch->pending, &call->link);
    p->n_asked++;
}

/* False if the event is a message whose topic matches none of the plugin's filters, or a will: Mosquitto has
 * no MESSAGE event for wills. */
static bool wants_topic(const struct plugin *p, unsigned event, const struct plugin_call *call)
{
    if (call->held && p->conf.kind != PLUGIN_EXHOOK)
        return false;
    return event != PLUGIN_EVT_MESSAGE || !p->has_last_events ||
           plugin_topics_match(p->topics, call->q.m.topic);
}

/* True while a start or restart is on its way and has not failed. The plugin's start_timeout limits it. */
static bool is_coming(const struct plugin *p)
{
    return p->state != PLUGIN_RUNNING && p->should_run && !p->failures;
}

/* A failed plugin that will be restarted has denied nothing. The publisher has its acknowledgement and will
 * not repeat the message, so the delivery waits. */
static bool holds_deliveries(const struct plugin *p)
{
    return p->state != PLUGIN_RUNNING && p->should_run && !p->conf.is_fail_open;
}

/* Sends the call to the next plugin, or completes it. */
static void advance(struct supervisor *sup, struct plugin_call *call)
{
    if (unlikely(call->is_gone != NULL) && __atomic_load_n(call->is_gone, __ATOMIC_RELAXED)) {
        refuse(sup, call, PLUGIN_DENY, RC_NOT_AUTHORIZED, "");
        return;
    }
    for (size_t i = 0; call->remaining_events && i < ORDER_N; i++) {
        if (!(call->remaining_events >> order[i] & 1))
            continue;
        struct plugin *p = next_of(sup, order[i], call->position);
        while (p && (p->number == call->skip || !wants_topic(p, order[i], call)))
            p = next_of(sup, order[i], p->number);
        if (p && is_coming(p)) {
            list_push(&p->parked, &call->link);
            return;
        }
        if (p && call->q.access == PLUGIN_READ && holds_deliveries(p)) {
            list_push(&p->deliveries, &call->link);
            return;
        }
        if (p && (p->state != PLUGIN_RUNNING ||
                  channel_of(p, call->shard)->out.n > memory_budget_of_worker(OUT_BYTES_MAX))) {
            p->n_failed++;
            fail(sup, call, p);
            return;
        }
        if (p) {
            send(sup, p, call, batched_events(sup, p, call, i));
            return;
        }
        call->remaining_events &= ~PLUGIN_BIT(order[i]);
        call->position = 0;
        bool is_acl = order[i] == PLUGIN_EVT_ACL || order[i] == PLUGIN_EVT_READ;
        if (is_acl && (call->is_deferred || !(call->is_granted || call->is_allowed_by_default)))
            break;
    }
    finish_undecided(sup, call);
}

void chain_resume(struct supervisor *sup, struct plugin *p)
{
    struct list *l;
    if (!holds_deliveries(p))
        list_splice(&p->parked, &p->deliveries);
    if (is_coming(p) || list_is_empty(&p->parked))
        return;
    while ((l = list_pop(&p->parked)))
        advance(sup, container_of(l, struct plugin_call, link));
    supervisor_wake(sup); /* the channel of any plugin may have requests now */
}

void chain_return_deliveries(struct supervisor *sup, struct plugin *p)
{
    struct list *l;
    while ((l = list_pop(&p->deliveries)))
        finish(sup, container_of(l, struct plugin_call, link), PLUGIN_AGAIN);
}

void chain_call(void *ctx, struct plugin_call *call)
{
    struct supervisor *sup = ctx;
    pthread_mutex_lock(&sup->lock);
    advance(sup, call);
    pthread_mutex_unlock(&sup->lock);
}

/* ---- responses -------------------------------------------------------------------------------------- */

/* The plugin has not decided: the same event goes to the next plugin. */
static void pass_on(struct supervisor *sup, struct plugin_call *call, unsigned event)
{
    size_t i = 0;
    while (order[i] != event)
        i++;
    for (; i < ORDER_N; i++) /* the later events of the same request are due again, too */
        call->remaining_events |= call->sent_events & PLUGIN_BIT(order[i]);
    advance(sup, call);
}

/* An ExHook server has answered with CONTINUE: its verdict applies unless a later plugin gives another. */
static void on_provisional(struct supervisor *sup, struct plugin_call *call,
                           const struct plugin_response *resp)
{
    call->is_granted = resp->rc == MOSQ_ERR_SUCCESS;
    call->is_deferred = !call->is_granted;
    pass_on(sup, call, resp->event);
}

static void on_auth(struct supervisor *sup, struct plugin_call *call, int rc)
{
    if (rc == MOSQ_ERR_SUCCESS)
        finish(sup, call, PLUGIN_ALLOW);
    else if (rc == MOSQ_ERR_PLUGIN_DEFER || rc == MOSQ_ERR_PLUGIN_IGNORE)
        pass_on(sup, call, PLUGIN_EVT_AUTH);
    else
        refuse(sup, call, PLUGIN_DENY,
               rc >= RC_UNSPECIFIED_ERROR && rc < 160 ? (enum reason)rc : RC_NOT_AUTHORIZED,
               "Refused by a plugin");
}

static void on_psk(struct supervisor *sup, struct plugin_call *call, int rc)
{
    if (rc == MOSQ_ERR_SUCCESS)
        finish(sup, call, PLUGIN_ALLOW);
    else if (rc == MOSQ_ERR_PLUGIN_DEFER || rc == MOSQ_ERR_PLUGIN_IGNORE)
        pass_on(sup, call, PLUGIN_EVT_PSK);
    else
        refuse(sup, call, PLUGIN_DENY, RC_NOT_AUTHORIZED, "Refused by a plugin");
}

static void on_acl(struct supervisor *sup, struct plugin_call *call, int rc)
{
    call->is_deferred |= rc == MOSQ_ERR_PLUGIN_DEFER;
    if (rc == MOSQ_ERR_PLUGIN_DEFER || rc == MOSQ_ERR_PLUGIN_IGNORE) {
        pass_on(sup, call, call->sent_events >> PLUGIN_EVT_READ & 1 ? PLUGIN_EVT_READ : PLUGIN_EVT_ACL);
    } else if (rc == MOSQ_ERR_SUCCESS) {
        call->is_granted = true;
        call->is_deferred = false;
        call->position = 0;
        advance(sup, call);
    } else {
        refuse(sup, call, PLUGIN_DENY, RC_NOT_AUTHORIZED, "Denied by a plugin");
    }
}

static void on_ext_auth(struct supervisor *sup, struct plugin_call *call, const struct plugin_response *resp)
{
    if (resp->rc == MOSQ_ERR_PLUGIN_DEFER || resp->rc == MOSQ_ERR_PLUGIN_IGNORE ||
        resp->rc == MOSQ_ERR_NOT_SUPPORTED)
        pass_on(sup, call, resp->event);
    else if (resp->rc == MOSQ_ERR_SUCCESS || resp->rc == MOSQ_ERR_AUTH_CONTINUE)
        finish(sup, call, resp->rc ? PLUGIN_CONTINUE : PLUGIN_ALLOW);
    else
        refuse(sup, call, PLUGIN_DENY, RC_NOT_AUTHORIZED, "Refused by a plugin");
}

static void on_message(struct supervisor *sup, struct plugin_call *call, const struct plugin_response *resp)
{
    char text[sizeof call->text] = "Refused by a plugin";
    if (resp->text.n)
        snprintf(text, sizeof text, "%.*s", (int)resp->text.n, (const char *)resp->text.p);
    call->is_granted = true; /* a request that gets to this event has passed the ACL check */
    call->is_deferred = false;
    if (resp->rc == MOSQ_ERR_SUCCESS)
        pass_on(sup, call, resp->event);
    else if (resp->rc == MOSQ_ERR_ACL_DENIED || resp->event != PLUGIN_EVT_MESSAGE)
        refuse(sup, call, PLUGIN_DENY, RC_NOT_AUTHORIZED, text);
    else if (resp->rc == MOSQ_ERR_QUOTA_EXCEEDED)
        refuse(sup, call, PLUGIN_DENY, RC_QUOTA_EXCEEDED, text);
    else
        refuse(sup, call, PLUGIN_DISCONNECT, RC_UNSPECIFIED_ERROR, text);
}

static struct plugin_call *pending_take(struct channel *ch, uint64_t id)
{
    list_each (at, &ch->pending) {
        struct plugin_call *call = container_of(at, struct plugin_call, link);
        if (call->q.id != id)
            continue;
        list_del(&call->link);
        return call;
    }
    return NULL;
}

/* A plugin has consumed a $CONTROL command, which may have changed permissions. Clears the read caches,
 * counts the command, and replicates it to the other nodes unless it came from one. */
static void on_control(struct supervisor *sup, struct plugin_call *call)
{
    for (uint32_t i = 0; i < sup->conf.shards; i++)
        mailbag_push(&sup->bags[i], UINT32_MAX,
                     &(struct mail){.kind = MAIL_CALL, .u.fn = plugins_cache_clear});
    if (!call->is_replayed)
        call->number = (sup->commands_announced > sup->commands_applied ? sup->commands_announced
                                                                        : sup->commands_applied) +
                       1;
    if (call->number == sup->commands_applied + 1) {
        sup->commands_applied = call->number;
        state_commands_save(sup);
        supervisor_wake(sup);
    }
    if (call->number > sup->commands_announced)
        sup->commands_announced = call->number;
    if (!call->is_replayed)
        mailbag_push(&sup->bags[0], UINT32_MAX,
                     &(struct mail){.kind = MAIL_CALL,
                                    .u.fn = plugins_control_send,
                                    .drop = free,
                                    .arg = plugins_control_new(&call->q, call->number)});
    finish(sup, call, PLUGIN_CONSUME);
}

/* The plugin has not responded to this call. Skips the plugin if it fails open, and refuses the call
 * otherwise. */
static void call_expire(struct supervisor *sup, struct plugin *p, struct plugin_call *call)
{
    p->n_failed++;
    call->skip = p->number;
    call->remaining_events |= call->sent_events;
    if (p->conf.is_fail_open)
        advance(sup, call);
    else
        fail(sup, call, p);
}

void chain_on_response(struct supervisor *sup, struct plugin *p, struct channel *ch,
                       const struct plugin_response *resp)
{
    struct plugin_call *call = pending_take(ch, resp->id);
    /* A delayed response may come on another channel. */
    for (uint32_t i = 0; !call && i <= sup->conf.shards; i++)
        call = pending_take(channel_at(sup, p, i), resp->id);
    if (!call)
        return; /* the call has timed out already */
    p->timeouts = 0;
    if (resp->rc == PLUGIN_NO_RESPONSE) {
        call_expire(sup, p, call);
        return;
    }
    if (call->sent_us)
        hist_add(&p->latency, clock_us(CLOCK_MONOTONIC) - call->sent_us);
    p->n_allowed += resp->rc == 0;
    p->n_denied += resp->rc == MOSQ_ERR_ACL_DENIED || resp->rc == MOSQ_ERR_AUTH;
    p->n_changed += resp->changed != 0;
    if (resp->changed)
        plugin_call_apply_changes(call, resp);
    if (resp->is_provisional) {
        on_provisional(sup, call, resp);
        return;
    }
    switch (resp->event) {
    case PLUGIN_EVT_AUTH:
        on_auth(sup, call, resp->rc);
        break;
    case PLUGIN_EVT_PSK:
        on_psk(sup, call, resp->rc);
        break;
    case PLUGIN_EVT_ACL:
        on_acl(sup, call, resp->rc);
        break;
    case PLUGIN_EVT_EXT_AUTH_START:
    case PLUGIN_EVT_EXT_AUTH_CONTINUE:
        on_ext_auth(sup, call, resp);
        break;
    case PLUGIN_EVT_CONTROL:
        on_control(sup, call);
        break;
    case PLUGIN_EVT_SUBSCRIBE:
    case PLUGIN_EVT_UNSUBSCRIBE:
    case PLUGIN_EVT_MESSAGE:
    case PLUGIN_EVT_MESSAGE_OUT:
        on_message(sup, call, resp);
        break;
    default: /* the command matched none of the plugin's control topics */
        pass_on(sup, call, PLUGIN_EVT_CONTROL);
    }
}

static bool call_may_wait(const struct supervisor *sup, const struct plugin *p,
                          const struct plugin_call *call)
{
    return call->q.access == PLUGIN_READ && !p->conf.is_fail_open && !sup->is_ending;
}

/* A delivery goes on waiting for its answer until the plugin counts as hung. */
static void call_on_timeout(struct supervisor *sup, struct plugin *p, struct channel *ch,
                            struct plugin_call *call, uint64_t now_ms)
{
    if (!call_may_wait(sup, p, call) || call->timeouts++ >= TIMEOUTS_MAX) {
        call_expire(sup, p, call);
        return;
    }
    call->until_ms = now_ms + p->conf.timeout_ms;
    list_push(&ch->pending, &call->link);
}

/* A delivery is sent again to the plugin's next process. That happens once, since the message itself may end
 * the plugin. */
static void call_on_exit(struct supervisor *sup, struct plugin *p, struct plugin_call *call)
{
    if (!call_may_wait(sup, p, call) || call->exits++ > 0) {
        call_expire(sup, p, call);
        return;
    }
    call->remaining_events |= call->sent_events;
    call->position = p->number - 1;
    call->timeouts = 0;
    advance(sup, call);
}

static uint32_t channel_expire(struct supervisor *sup, struct plugin *p, struct channel *ch, uint64_t now_ms)
{
    uint32_t n = 0;
    while (!list_is_empty(&ch->pending)) {
        struct plugin_call *call = container_of(ch->pending.next, struct plugin_call, link);
        if (now_ms && call->until_ms > now_ms)
            break;
        list_del(&call->link);
        n++;
        if (now_ms)
            call_on_timeout(sup, p, ch, call, now_ms);
        else
            call_on_exit(sup, p, call);
    }
    return n;
}

uint32_t chain_expire(struct supervisor *sup, struct plugin *p, uint64_t now_ms)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i <= sup->conf.shards; i++)
        n += channel_expire(sup, p, channel_at(sup, p, i), now_ms);
    return n;
}

/* Turns the completed calls that the shard has not collected in supervisor_poll() into mail. */
static void completed_post(struct supervisor *sup, uint32_t shard)
{
    struct list *l;
    while ((l = list_pop(&sup->completed[shard])))
        mailbag_push(&sup->bags[shard], UINT32_MAX,
                     &(struct mail){.kind = MAIL_CALL,
                                    .u.fn = plugin_on_response,
                                    .drop = plugin_call_drop,
                                    .arg = container_of(l, struct plugin_call, link)});
}

void chain_deliver(struct supervisor *sup)
{
    struct mailbag *bags[NODE_SHARDS_MAX] = {0};
    struct list done, *l;
    list_init(&done);
    pthread_mutex_lock(&sup->lock);
    for (uint32_t i = 0; i < sup->conf.shards; i++) {
        completed_post(sup, i);
        bags[i] = sup->bags[i];
        sup->bags[i] = NULL;
    }
    list_splice(&done, &sup->done);
    pthread_mutex_unlock(&sup->lock);
    for (uint32_t i = 0; i < sup->conf.shards; i++)
        if (bags[i])
            sup->loops.post(sup->loops.ctx, i, bags[i]);
    while ((l = list_pop(&done))) {
        struct plugin_call *call = container_of(l, struct plugin_call, link);
        call->done(call);
    }
}
