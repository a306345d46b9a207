/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

/* A node that is there, and does not answer in time, or cannot store. */

enum { SLOW, FAST }; /* nodes: the subscriber's, and the publisher's */

static void expect_none_refused(struct actor *pub, uint32_t sent)
{
    if (pub->acked_n != sent)
        stage_fail(pub->stage, "%u of %u were acknowledged, %u refused", pub->acked_n, sent, pub->refused_n);
}

/* The subscriber is away, so each message waits for a commit. */
static void a_disk_that_hangs_refuses_nothing(struct stage *s)
{
    struct actor *sub = subscriber_at(s, SLOW, 1), *pub = publisher_at(s, FAST);
    uint32_t next = 0;
    actor_drop(sub);
    world_disk_hang(s->world, SLOW, 20000);
    publish_every(100, pub, &next, 1, 12000);
    stage_run(s, 6000);
    expect_none_refused(pub, next);
    stage_run(s, 5000);
    actor_connect(sub, SLOW, false);
    stage_run(s, 5000);
    actor_expect_all(sub, next, 5000);
}

/* The first message is overdue while the link is there, the second one when it is gone. Then the power fails,
 * and the publisher sends again what was not acknowledged. */
static void order_when_the_power_fails_behind_a_late_answer(struct stage *s)
{
    struct actor *sub = subscriber_at(s, SLOW, 1), *pub = publisher_at(s, FAST);
    actor_drop(sub);
    world_disk_hang(s->world, SLOW, 20000);
    actor_publish(pub, "t", 0, 1);
    stage_run(s, 4000);
    actor_publish(pub, "t", 1, 1);
    stage_run(s, 1200);
    world_down(s->world, SLOW);
    stage_run(s, 6000);
    world_crash(s->world, FAST, s->world->nodes[FAST].shards);
    actor_connect(pub, FAST, false);
    for (uint32_t i = 0; i < 2; i++)
        if (!pub->acked[i])
            actor_publish(pub, "t", i, 1);
    world_disk_hang(s->world, SLOW, 0);
    world_up(s->world, SLOW, WORLD_SAME_ADDRESS);
    nodes_heal(s);
    actor_connect(sub, SLOW, false);
    actor_expect_all(sub, 2, 5000);
}

/* QoS 0 fills the link so that everything takes twice as long as a publisher waits, and goes on doing so. */
static void through_a_link_that_is_too_narrow(struct stage *s)
{
    enum { MESSAGES = 600, BYTES_PER_S = 8000, NOISE_BYTES = 80 };
    static const char noise_topic[] = "noise/that-is-about-as-long-as-a-message-with-some-payload";
    struct actor *sub = subscriber_at(s, SLOW, 1), *pub = publisher_at(s, FAST), *ear = actor_new(s, "ear"),
                 *noise = actor_new(s, "noise");
    uint32_t next = 0;
    actor_connect(ear, SLOW, true);
    actor_subscribe(ear, "noise/#", 0);
    actor_connect(noise, FAST, true);
    ear->is_deaf = true;
    s->world->bytes_per_s[FAST][SLOW] = BYTES_PER_S;
    for (uint32_t i = 0; i < 10 * BYTES_PER_S / NOISE_BYTES; i++)
        actor_publish(noise, noise_topic, i, 0);
    for (uint32_t turn = 0; turn < 1200 && sub->got_n < MESSAGES; turn++, stage_run(s, 100)) {
        for (uint32_t i = 0; i < BYTES_PER_S / 10 / NOISE_BYTES; i++)
            actor_publish(noise, noise_topic, i, 0);
        publish_on(pub, "t", &next, MESSAGES, 1);
    }
    actor_expect_all(sub, MESSAGES, 0);
    expect_none_refused(pub, next);
}

/* Each message of QoS 1 came, and for the first time in its place. */
static void expect_first_in_order(struct actor *sub, const struct actor *pub, uint32_t sent)
{
    uint32_t next = 0;
    actor_expect_acked(sub, pub, 1, false, 5000);
    for (uint32_t i = 0; i < sub->got_n; i++) {
        if (sub->got[i] > next)
            stage_fail(sub->stage, "%s got message %u before %u", sub->id, sub->got[i], next);
        next += sub->got[i] == next;
    }
    if (next != sent)
        stage_fail(sub->stage, "%s got %u of %u messages", sub->id, next, sent);
}

/* The disk has no room for the first message, but for the second one. No answer comes through. */
static void order_when_a_refusal_is_lost(struct stage *s)
{
    struct actor *sub = subscriber_at(s, SLOW, 1), *pub = publisher_at(s, FAST);
    actor_drop(sub);
    stage_run(s, 500);
    world_disk_full(s->world, SLOW, true);
    s->world->slow_ms[SLOW][FAST] = 20000;
    actor_publish(pub, "t", 0, 1);
    stage_run(s, 200);
    world_disk_full(s->world, SLOW, false);
    actor_publish(pub, "t", 1, 1);
    stage_run(s, 7000);
    s->world->slow_ms[SLOW][FAST] = 0;
    nodes_heal(s);
    actor_connect(sub, SLOW, false);
    expect_none_refused(pub, 2);
    expect_first_in_order(sub, pub, 2);
}

static void a_full_disk_elsewhere_refuses_nothing(struct stage *s)
{
    struct actor *sub = subscriber_at(s, SLOW, 1), *pub = publisher_at(s, FAST);
    uint32_t next = 0;
    actor_drop(sub);
    for (uint32_t i = 0; i < 8; i++) {
        world_disk_full(s->world, SLOW, i % 2 == 0);
        publish_every(50, pub, &next, 1, 100 + world_random(s->world, 1000));
    }
    stage_run(s, 1000);
    actor_connect(sub, SLOW, false);
    expect_none_refused(pub, next);
    expect_first_in_order(sub, pub, next);
}

/* The first message is refused and owed, the second one has no answer yet. */
static void order_when_a_full_node_starts_anew(struct stage *s)
{
    struct actor *sub = subscriber_at(s, SLOW, 1), *pub = publisher_at(s, FAST);
    uint32_t next = 0;
    actor_drop(sub);
    stage_run(s, 500);
    world_disk_full(s->world, SLOW, true);
    publish_every(1 + (uint32_t)world_random(s->world, 10), pub, &next, 1, 20 + world_random(s->world, 100));
    world_disk_full(s->world, SLOW, false);
    world_crash(s->world, SLOW, s->world->nodes[SLOW].shards);
    nodes_heal(s);
    actor_connect(sub, SLOW, false);
    expect_none_refused(pub, next);
    expect_first_in_order(sub, pub, next);
}

static bool is_linked(void *world)
{
    return world_reaches(world, SLOW, FAST);
}

/* The client has had the messages at the publisher's node, which has kept them for another subscriber of the
 * node that the client goes to. */
static void a_slow_greeting_doubles_nothing(struct stage *s)
{
    struct actor *sub = subscriber_at(s, FAST, 2), *pub = publisher_at(s, FAST),
                 *other = actor_new(s, "other");
    uint32_t next = 0;
    actor_connect(other, SLOW, false);
    actor_subscribe(other, "t", 2);
    world_cut_link(s->world, SLOW, FAST);
    stage_run(s, 2000);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 500);
    actor_connect(sub, SLOW, false);
    actor_subscribe(sub, "t", 2);
    s->world->slow_ms[FAST][SLOW] = 900;
    world_heal(s->world);
    stage_until(s, is_linked, s->world, 30000, "a link");
    s->world->slow_ms[FAST][SLOW] = 0;
    nodes_heal(s);
    actor_expect_acked(sub, pub, 2, true, 5000);
}

/* The client subscribes once more, so what is published waits for the retained messages. Its session notes
 * what it has had, because it was made while a node was away. */
static void refused_behind_retained_messages(struct stage *s)
{
    enum { THIRD = 2 };
    struct actor *pub = publisher_at(s, FAST);
    uint32_t next = 0;
    world_down(s->world, THIRD);
    stage_run(s, 1000);
    struct actor *sub = subscriber_at(s, SLOW, 1);
    world_up(s->world, THIRD, WORLD_SAME_ADDRESS);
    nodes_heal(s);
    s->world->slow_ms[THIRD][SLOW] = 200;
    actor_subscribe_begin(sub, "#", 1);
    stage_run(s, 50);
    world_disk_full(s->world, SLOW, true);
    publish_some(pub, &next, FEW, 1);
    stage_run(s, 50);
    actor_drop(sub);
    stage_run(s, 1000);
    s->world->slow_ms[THIRD][SLOW] = 0;
    world_disk_full(s->world, SLOW, false);
    stage_run(s, 2000);
    actor_connect(sub, SLOW, false);
    expect_none_refused(pub, next);
    actor_expect_acked(sub, pub, 1, false, 5000);
}

static const struct scenario scenarios[] = {
    {"refused_behind_retained_messages", refused_behind_retained_messages},
    {"a_disk_that_hangs_refuses_nothing", a_disk_that_hangs_refuses_nothing},
    {"order_when_the_power_fails_behind_a_late_answer", order_when_the_power_fails_behind_a_late_answer},
    {"order_when_a_refusal_is_lost", order_when_a_refusal_is_lost},
    {"a_full_disk_elsewhere_refuses_nothing", a_full_disk_elsewhere_refuses_nothing},
    {"order_when_a_full_node_starts_anew", order_when_a_full_node_starts_anew},
    {"a_slow_greeting_doubles_nothing", a_slow_greeting_doubles_nothing},
    {"through_a_link_that_is_too_narrow", through_a_link_that_is_too_narrow},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
