/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/shard_i.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>
#include <stdlib.h>

/* What was acknowledged with success is owed, always: to sessions of nodes that are cut off, stand still, are
 * down or have not been heard of since this node started; and in the order in which it was sent. */

/* A session that keeps what comes for it; its client is away. */
static struct actor *away_at(struct stage *s, uint32_t node, unsigned qos)
{
    struct actor *sub = actor_new(s, "sub");
    actor_connect(sub, node, false);
    actor_subscribe(sub, "t", qos);
    stage_run(s, 500);
    actor_drop(sub);
    stage_run(s, 500);
    return sub;
}

static void comes_back(struct actor *sub, uint32_t node, const struct actor *pub, unsigned qos, bool in_order)
{
    stage_whole(sub->stage);
    stage_run(sub->stage, 5000);
    actor_connect(sub, node, false);
    if (!sub->session_present)
        stage_fail(sub->stage, "%s has lost its session", sub->id);
    actor_expect_acked(sub, pub, qos, in_order, 15000);
}

/* ---- nodes that have just started ------------------------------------------------------------------ */

/* The other one lives, and this one has not heard of it since its start. */
static void one_starts_while_another_stalls(struct stage *s)
{
    struct actor *sub = away_at(s, 1, 1);
    uint32_t next = 0;
    world_down(s->world, 0);
    world_stall(s->world, 1, 2000);
    world_up(s->world, 0, WORLD_SAME_ADDRESS);
    struct actor *pub = publisher_at(s, 0);
    publish_some(pub, &next, FEW, 1);
    stage_run(s, 4000);
    comes_back(sub, 1, pub, 1, false);
}

/* Power is back, and the node with the session is the last one. */
static void all_start_one_by_one(struct stage *s)
{
    struct actor *sub = away_at(s, 1, 2);
    uint32_t next = 0;
    for (uint32_t i = 0; i < 3; i++)
        world_down(s->world, i);
    world_up(s->world, 0, WORLD_SAME_ADDRESS);
    world_up(s->world, 2, WORLD_SAME_ADDRESS);
    stage_run(s, 1000);
    struct actor *pub = publisher_at(s, 0);
    unsigned qos = 1 + (unsigned)world_random(s->world, 2);
    publish_some(pub, &next, FEW, qos);
    stage_run(s, 2000);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    comes_back(sub, 1, pub, qos, false);
}

/* ---- nodes that go and come back -------------------------------------------------------------------- */

static void a_node_is_restarted(struct stage *s)
{
    struct actor *sub = away_at(s, 1, 1), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    publish_every(100, pub, &next, 1, 500);
    world_stop(s->world, 1);
    for (unsigned i = 0; i < 50 && s->world->nodes[1].node; i++)
        publish_every(100, pub, &next, 1, 100);
    publish_every(100, pub, &next, 1, 500);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    publish_every(100, pub, &next, 1, 1000);
    comes_back(sub, 1, pub, 1, true);
}

/* All of them, one after the other, while the client is away and others publish on each. */
static void all_are_restarted(struct stage *s)
{
    struct actor *sub = away_at(s, 1, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    for (uint32_t i = 0; i < 3; i++) {
        if (i == pub->node)
            actor_connect(pub, (i + 1) % 3, false);
        publish_every(100, pub, &next, 2, 500);
        world_stop(s->world, i);
        for (unsigned k = 0; k < 50 && s->world->nodes[i].node; k++)
            publish_every(100, pub, &next, 2, 100);
        world_up(s->world, i, WORLD_SAME_ADDRESS);
        publish_every(100, pub, &next, 2, world_random(s->world, 1000));
    }
    comes_back(sub, 1, pub, 2, false);
}

static void a_node_is_dead_for_a_while(struct stage *s)
{
    struct actor *sub = away_at(s, 1, 1), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    world_down(s->world, 1);
    publish_every(100, pub, &next, 1, 40000);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    publish_every(100, pub, &next, 1, 1000);
    comes_back(sub, 1, pub, 1, true);
}

/* ---- order ------------------------------------------------------------------------------------------ */

/* A stall that is long enough for its death, with publishing before, during and after. */
static void order_over_a_long_stall(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 2);
    publish_every(100, pub, &next, 2, 300);
    world_stall(s->world, 1, 30000);
    publish_every(100, pub, &next, 2, 35000);
    publish_every(100, pub, &next, 2, 3000);
    if (!sub->pipe)
        actor_connect(sub, 1, false);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* Nothing is published while it counts as dead. */
static void order_over_a_death(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 2);
    stage_run(s, 500);
    world_stall(s->world, 1, 30000);
    publish_every(100, pub, &next, 2, 300);
    stage_run(s, 29500);
    publish_every(100, pub, &next, 2, 3000);
    if (!sub->pipe)
        actor_connect(sub, 1, false);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

static void order_over_a_cut_link(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 2);
    for (unsigned i = 0; i < 4; i++) {
        publish_every(100, pub, &next, 2, 300);
        world_cut(s->world, 0, 1);
        if (i % 2)
            world_cut(s->world, 1, 0);
        publish_every(100, pub, &next, 2, 1000 + world_random(s->world, 7000));
        world_heal(s->world);
        publish_every(100, pub, &next, 2, 200);
    }
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* What has arrived is sent again when its answer is lost, and then comes from the disk. */
static void a_cut_link_doubles_nothing(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 1);
    for (unsigned i = 0; i < 4; i++) {
        publish_every(100, pub, &next, 1, 300);
        publish_on(pub, "t", &next, next + 1, 1);
        stage_run(s, world_random(s->world, 60));
        world_cut(s->world, 1, 0);
        publish_every(100, pub, &next, 1, 300);
        if (i % 2)
            world_cut(s->world, 0, 1);
        publish_every(100, pub, &next, 1, 5000 + world_random(s->world, 5000));
        world_heal(s->world);
        publish_every(100, pub, &next, 1, 200);
    }
    stage_whole(s);
    actor_expect_acked(sub, pub, 1, true, 15000);
    actor_expect_all(sub, next, 15000);
}

static bool is_held_up(void *stage)
{
    struct world_node *n = &((struct stage *)stage)->world->nodes[1];
    struct commit *c = &n->commits[node_home(n->node, bytes_str("sub"))];
    c->due_ms += c->under_way ? 12000 : 0;
    return c->under_way;
}

/* It has arrived, and its answer takes so long that it is sent twice more: in place of the link that was cut,
 * and because that had no answer in time either. */
static void a_late_answer_doubles_nothing(struct stage *s)
{
    struct actor *sub = away_at(s, 1, 1), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    publish_some(pub, &next, FEW, 1);
    stage_until(s, is_held_up, s, 5000, "the messages are being stored");
    world_cut_link(s->world, 0, 1);
    stage_run(s, 6000);
    world_heal(s->world);
    stage_run(s, 15000);
    actor_connect(sub, 1, false);
    stage_run(s, 1000);
    actor_expect_all(sub, next, 5000);
}

/* ---- clients that get a new session meanwhile -------------------------------------------------------- */

static bool has_few(void *actor)
{
    return ((const struct actor *)actor)->got_n >= FEW;
}

/* The node of the publisher dies and sends again what it owed, while a client that had it elsewhere has come
 * to a new session. */
static void a_newcomer_gets_nothing_twice(struct stage *s)
{
    struct actor *stays = actor_new(s, "stays"), *sub = actor_new(s, "sub"), *pub = publisher_at(s, 2);
    uint32_t next = 0;
    actor_connect(stays, 0, false);
    actor_subscribe(stays, "t", 2);
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 2);
    stage_run(s, 500);
    publish_some(pub, &next, FEW, 2);
    stage_until(s, has_few, stays, 5000, "all has come to the one that stays");
    stage_until(s, has_few, sub, 5000, "all has come");
    world_down(s->world, 2);
    stage_run(s, 100);
    world_down(s->world, 1);
    stage_run(s, 2000);
    actor_connect(sub, 0, false);
    actor_subscribe(sub, "t", 2);
    world_up(s->world, 2, WORLD_SAME_ADDRESS);
    stage_run(s, 2000);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

/* The old session gets the same as the new one while the link is cut, and both become one. */
static void two_sessions_get_the_same(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = publisher_at(s, 1);
    uint32_t next = 0;
    actor_connect(sub, 2, false);
    actor_subscribe(sub, "t", 1);
    stage_run(s, 500);
    world_cut_link(s->world, 0, 2);
    stage_run(s, 2000);
    actor_connect(sub, 0, false);
    actor_subscribe(sub, "t", 1);
    publish_every(100, pub, &next, 1, 1000);
    world_heal(s->world);
    publish_every(100, pub, &next, 1, 1000);
    stage_whole(s);
    actor_expect_all(sub, next, 15000);
    stage_run(s, 5000);
    actor_expect_all(sub, next, 0);
}

/* ---- what is noted of them -------------------------------------------------------------------------- */

static bool has_noted(void *stage)
{
    const struct stage *s = stage;
    return store_count(s->world->nodes[2].store, STORE_SEEN) > 0;
}

/* A node dies when it has taken a message, and before it could hear that the message will not come again. */
static void notes_end_though_a_node_has_died(struct stage *s)
{
    struct actor *pub = actor_new(s, "pub"), *sub = actor_new(s, "sub");
    uint32_t next = 0;
    actor_connect(pub, 0, false);
    actor_connect(sub, 2, false);
    actor_subscribe(sub, "t", 2);
    publish_some(pub, &next, FEW, 2);
    stage_until(s, has_noted, s, 10000, "a message has been taken");
    stage_run(s, world_random(s->world, 30));
    world_crash(s->world, 2, s->world->nodes[2].shards);
    stage_whole(s);
    actor_connect(sub, 2, false);
    actor_expect_acked(sub, pub, 2, true, 10000);
    stage_run(s, 45000);
    for (uint32_t i = 0; i < world_nodes(s->world); i++)
        if (store_count(s->world->nodes[i].store, STORE_SEEN))
            stage_fail(s, "node %u still has notes of messages that may come again", i);
}

/* What waits for a node with a full disk is for who had subscribed then, and comes soon when there is room.
 */
static void newcomer_after(struct stage *s, uint32_t full_ms)
{
    struct actor *sub = away_at(s, 1, 2), *pub = publisher_at(s, 0), *late = actor_new(s, "late");
    uint32_t next = 0;
    world_disk_full(s->world, 1, true);
    unsigned qos = 1 + (unsigned)world_random(s->world, 2);
    publish_some(pub, &next, FEW, qos);
    stage_run(s, full_ms);
    world_disk_full(s->world, 1, false);
    actor_connect(late, 1, true);
    actor_subscribe(late, "t", qos);
    stage_run(s, 1500);
    publish_some(pub, &next, FEW, qos);
    stage_run(s, 1000);
    if (late->got_n != FEW)
        stage_fail(s, "who has just subscribed got %u messages, and %u were published since", late->got_n,
                   FEW);
    comes_back(sub, 1, pub, qos, true);
}

static void a_newcomer_gets_nothing_of_before(struct stage *s)
{
    newcomer_after(s, 1500 + (uint32_t)world_random(s->world, 5000));
}

static void a_newcomer_gets_nothing_of_just_before(struct stage *s)
{
    newcomer_after(s, 350 + (uint32_t)world_random(s->world, 300));
}

static uint64_t owed_by(const struct world *w, uint32_t node)
{
    const uint64_t *owed = w->nodes[node].node->peers.owed_n;
    return owed[0] + owed[1];
}

enum { MANY = 700 };

static bool has_paid_some(void *world)
{
    return owed_by(world, 0) < MANY;
}

/* The payer cannot delete what is paid, and its creditor starts anew before all is paid. A count that is too
 * low would pass for "nothing is owed" one day. */
static void paid_with_a_full_disk_is_paid_once(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 1, 1), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    actor_drop(sub);
    stage_run(s, 500);
    world_down(s->world, 1);
    stage_run(s, 6000);
    publish_all(pub, "t", &next, MANY, 1);
    world_disk_full(s->world, 0, true);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    stage_until(s, has_paid_some, s->world, 15000, "an answer");
    world_crash(s->world, 1, s->world->nodes[1].shards);
    stage_run(s, 5000);
    world_disk_full(s->world, 0, false);
    nodes_heal(s);
    if (owed_by(s->world, 0))
        stage_fail(s, "%lld messages are counted as owed", (long long)owed_by(s->world, 0));
    actor_connect(sub, 1, false);
    actor_expect_all(sub, next, 15000);
}

/* By its new clock the session is made long after what was kept for it. */
static void owed_to_a_node_whose_clock_was_set_back(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 1, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    actor_drop(sub);
    stage_run(s, 500);
    world_down(s->world, 1);
    stage_run(s, 6000);
    publish_all(pub, "t", &next, FEW, 1 + (unsigned)world_random(s->world, 2));
    world_clock_jump(s->world, 1, -600000);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    nodes_heal(s);
    actor_connect(sub, 1, false);
    actor_expect_all(sub, next, 5000);
}

static const struct scenario scenarios[] = {
    {"owed_to_a_node_whose_clock_was_set_back", owed_to_a_node_whose_clock_was_set_back},
    {"paid_with_a_full_disk_is_paid_once", paid_with_a_full_disk_is_paid_once},
    {"one_starts_while_another_stalls", one_starts_while_another_stalls},
    {"all_start_one_by_one", all_start_one_by_one},
    {"a_node_is_restarted", a_node_is_restarted},
    {"all_are_restarted", all_are_restarted},
    {"a_node_is_dead_for_a_while", a_node_is_dead_for_a_while},
    {"order_over_a_long_stall", order_over_a_long_stall},
    {"order_over_a_death", order_over_a_death},
    {"order_over_a_cut_link", order_over_a_cut_link},
    {"a_cut_link_doubles_nothing", a_cut_link_doubles_nothing},
    {"a_late_answer_doubles_nothing", a_late_answer_doubles_nothing},
    {"a_newcomer_gets_nothing_twice", a_newcomer_gets_nothing_twice},
    {"a_newcomer_gets_nothing_of_before", a_newcomer_gets_nothing_of_before},
    {"a_newcomer_gets_nothing_of_just_before", a_newcomer_gets_nothing_of_just_before},
    {"two_sessions_get_the_same", two_sessions_get_the_same},
    {"notes_end_though_a_node_has_died", notes_end_though_a_node_has_died},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
