/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/actor.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { CONNACK = 2, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBACK = 9 };
enum { VERSION = 5, WAIT_MS = 20000, TRIES_MAX = 3 };

/* ---- the stage ------------------------------------------------------------------------------------ */

struct stage *stage_new(uint64_t seed, uint32_t nodes)
{
    struct stage *s = mem_zalloc(sizeof *s);
    s->world =
        world_new(seed, (struct world_size){nodes % UNFOUNDED, 1 + (uint32_t)(seed % 3), WORLD_PARTITIONS});
    if (nodes & UNFOUNDED)
        world_set_founded(s->world, false);
    stage_whole(s);
    return s;
}

void stage_free(struct stage *s)
{
    for (uint32_t i = 0; i < s->actors_n; i++) {
        actor_drop(s->actors[i]);
        free(s->actors[i]);
    }
    world_free(s->world);
    free(s);
}

void stage_fail(struct stage *s, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    if (!s->verdict[0])
        vsnprintf(s->verdict, sizeof s->verdict, fmt, ap);
    va_end(ap);
}

void stage_run(struct stage *s, uint64_t ms)
{
    for (uint64_t end = world_now_ms(s->world) + ms; world_now_ms(s->world) < end;)
        stage_turn(s);
}

bool stage_until(struct stage *s, bool (*is)(void *arg), void *arg, uint64_t ms, const char *what)
{
    uint64_t end = world_now_ms(s->world) + ms;
    while (!is(arg)) {
        if (s->verdict[0])
            return false;
        if (world_now_ms(s->world) >= end) {
            stage_fail(s, "not within %llu ms: %s", (unsigned long long)ms, what);
            return false;
        }
        stage_turn(s);
    }
    return true;
}

static bool is_whole(void *world)
{
    return world_is_whole(world);
}

void stage_whole(struct stage *s)
{
    stage_until(s, is_whole, s->world, 60000, "all nodes are linked");
}

/* ---- what comes ----------------------------------------------------------------------------------- */

static void on_publish(struct actor *a, const struct wire_packet *k)
{
    if (a->is_deaf)
        return;
    if (k->qos == 1)
        wire_ack(&a->pipe->up, PUBACK, k->id);
    if (k->qos == 2) {
        wire_ack(&a->pipe->up, PUBREC, k->id);
        if (a->rx2[k->id])
            return;
        a->rx2[k->id] = true;
    }
    snprintf(a->last_topic, sizeof a->last_topic, "%s", k->topic);
    snprintf(a->last_payload, sizeof a->last_payload, "%s", k->payload);
    CHECK(a->got_n < GOT_MAX);
    a->got[a->got_n++] = (uint32_t)strtoul(k->payload, NULL, 10);
}

static void on_answer(struct actor *a, const struct wire_packet *k)
{
    bool is_first = k->type == PUBREC && k->code < 0x80;
    if (is_first)
        wire_ack(&a->pipe->up, PUBREL, k->id);
    if (k->type == PUBCOMP)
        return;
    a->acked_n += k->code < 0x80;
    a->refused_n += k->code >= 0x80;
    if (k->code < 0x80)
        a->acked[a->number_of[k->id]] = true;
}

static void on_packet(struct actor *a, const struct wire_packet *k)
{
    switch (k->type) {
    case CONNACK:
        a->is_online = k->code == 0;
        a->session_present = k->session_present;
        if (!k->session_present)
            memset(a->rx2, 0, sizeof a->rx2);
        break;
    case PUBLISH:
        on_publish(a, k);
        break;
    case PUBREL:
        a->rx2[k->id] = false;
        wire_ack(&a->pipe->up, PUBCOMP, k->id);
        break;
    case SUBACK:
        a->suback_n += k->code < 0x80;
        break;
    case PUBACK:
    case PUBREC:
    case PUBCOMP:
        on_answer(a, k);
        break;
    default:
        break;
    }
}

static void actor_read(struct actor *a)
{
    struct wire_packet k;
    while (a->pipe && wire_take(&a->pipe->down, VERSION, &k))
        on_packet(a, &k);
    if (a->pipe && a->pipe->broker_ended) {
        pipe_free(a->pipe);
        a->pipe = NULL;
        a->is_online = false;
    }
}

void stage_turn(struct stage *s)
{
    world_step(s->world);
    for (uint32_t i = 0; i < s->actors_n; i++)
        actor_read(s->actors[i]);
}

/* ---- what it does --------------------------------------------------------------------------------- */

struct actor *actor_new_local(struct stage *s, const char *id)
{
    struct actor *a = actor_new(s, id);
    a->is_local = true;
    return a;
}

struct actor *actor_new(struct stage *s, const char *id)
{
    CHECK(s->actors_n < ACTORS_MAX);
    struct actor *a = s->actors[s->actors_n++] = mem_zalloc(sizeof *a);
    a->stage = s;
    snprintf(a->id, sizeof a->id, "%s", id);
    return a;
}

void actor_connect_begin(struct actor *a, uint32_t node, bool clean)
{
    struct wire_connect k = {.version = VERSION,
                             .clean = clean,
                             .id = a->id,
                             .expiry_s = a->is_local   ? 0
                                         : a->expiry_s ? a->expiry_s
                                                       : 1000000,
                             .will_topic = a->will_topic,
                             .will_payload = "0",
                             .will_retain = a->retains,
                             .will_delay_s = a->will_delay_s};
    actor_drop(a);
    a->node = node;
    a->pipe = pipe_new(a->stage->world, node, a->id);
    wire_connect(&a->pipe->up, &k);
}

bool actor_is_online(void *actor)
{
    return ((struct actor *)actor)->is_online;
}

static bool has_answer(void *actor)
{
    const struct actor *a = actor;
    return a->is_online || !a->pipe;
}

void actor_connect(struct actor *a, uint32_t node, bool clean)
{
    for (unsigned tries = 0; tries < TRIES_MAX; tries++) { /* a change of leader may have it try again */
        actor_connect_begin(a, node, clean);
        if (!stage_until(a->stage, has_answer, a, WAIT_MS, "CONNACK") || a->is_online)
            return;
    }
    stage_fail(a->stage, "%s was refused %u times", a->id, TRIES_MAX);
}

void actor_drop(struct actor *a)
{
    a->is_online = false;
    if (!a->pipe)
        return;
    pipe_drop(a->pipe);
    pipe_free(a->pipe);
    a->pipe = NULL;
}

static bool has_suback(void *actor)
{
    return ((struct actor *)actor)->suback_n > 0;
}

void actor_subscribe_begin(struct actor *a, const char *filter, unsigned qos)
{
    a->suback_n = 0;
    if (a->pipe)
        wire_subscribe(&a->pipe->up, VERSION, ++a->next_id, filter, qos);
}

void actor_subscribe(struct actor *a, const char *filter, unsigned qos)
{
    actor_subscribe_begin(a, filter, qos);
    if (a->pipe)
        stage_until(a->stage, has_suback, a, WAIT_MS, "SUBACK");
}

static void last_number_send(struct actor *a, const char *topic, unsigned qos, bool is_dup)
{
    char payload[16];
    snprintf(payload, sizeof payload, "%u", a->number_of[a->next_id]);
    wire_publish(&a->pipe->up, VERSION, topic, payload, qos, a->retains, is_dup, qos ? a->next_id : 0);
}

void actor_publish(struct actor *a, const char *topic, uint32_t number, unsigned qos)
{
    if (!a->pipe)
        return;
    a->next_id = (uint16_t)(a->next_id % 65000 + 1);
    a->number_of[a->next_id] = number;
    last_number_send(a, topic, qos, false);
}

void actor_publish_again(struct actor *a, const char *topic, unsigned qos)
{
    if (a->pipe)
        last_number_send(a, topic, qos, true);
}

void actor_retain(struct actor *a, const char *topic, const char *payload)
{
    if (a->pipe)
        wire_publish(&a->pipe->up, VERSION, topic, payload, 0, true, false, 0);
}

struct wanted {
    const struct actor *actor;
    uint32_t n;
};

static bool has_all(void *arg)
{
    const struct wanted *w = arg;
    return w->actor->got_n >= w->n;
}

void actor_expect_all(struct actor *a, uint32_t n, uint64_t ms)
{
    struct wanted w = {a, n};
    stage_until(a->stage, has_all, &w, ms, "all messages");
    for (uint32_t i = 0; i < a->got_n; i++) {
        if (a->got[i] != i) {
            stage_fail(a->stage, "%s got message %u as number %u of %u", a->id, a->got[i], i, a->got_n);
            return;
        }
    }
}

/* ---- what is owed --------------------------------------------------------------------------------- */

struct owed {
    const struct actor *to, *pub;
};

static uint32_t times_got(const struct actor *a, uint32_t number)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < a->got_n; i++)
        n += a->got[i] == number;
    return n;
}

static bool is_paid(void *arg)
{
    const struct owed *o = arg;
    for (uint32_t i = 0; i < OPEN_PUBLISHES_MAX; i++) {
        if (o->pub->acked[i] && !times_got(o->to, i))
            return false;
    }
    return true;
}

void actor_expect_acked(struct actor *a, const struct actor *pub, unsigned qos, bool in_order, uint64_t ms)
{
    struct owed o = {a, pub};
    uint32_t lost = 0, doubled = 0, acked = 0;
    for (uint64_t end = world_now_ms(a->stage->world) + ms;
         world_now_ms(a->stage->world) < end && !is_paid(&o);)
        stage_turn(a->stage);
    stage_run(a->stage, 3000); /* what comes twice comes late */
    for (uint32_t i = 0; i < OPEN_PUBLISHES_MAX; i++) {
        uint32_t n = times_got(a, i);
        acked += pub->acked[i];
        lost += pub->acked[i] && !n;
        doubled += n > 1;
    }
    if (lost)
        stage_fail(a->stage, "%s never got %u of the %u messages that were acknowledged", a->id, lost, acked);
    if (qos == 2 && doubled)
        stage_fail(a->stage, "%s got %u messages twice with QoS 2", a->id, doubled);
    for (uint32_t i = 1; i < a->got_n && in_order; i++) {
        if (a->got[i] < a->got[i - 1] && times_got(a, a->got[i]) == 1)
            stage_fail(a->stage, "%s got message %u after %u", a->id, a->got[i], a->got[i - 1]);
    }
}
