/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/shard_i.h"
#include "node/core/partition/conf.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>
#include <stdlib.h>

/* What was acknowledged with success arrives, in the order in which it was sent, while nodes are cut off,
 * stand still, are down or start. */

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

/* Power is back, and one node is late. */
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
    if (!sub->pipe) /* its node has not reached the leader for longer than a tunnel's grace */
        actor_connect(sub, 1, false);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* ---- local sessions --------------------------------------------------------------------------------- */

static struct actor *local_subscriber_at(struct stage *s, uint32_t node, unsigned qos)
{
    struct actor *sub = actor_new_local(s, "sub");
    actor_connect(sub, node, true);
    actor_subscribe(sub, "t", qos);
    return sub;
}

/* The link between two clean clients is cut for longer than a publisher waits for an answer. */
static void a_cut_link_costs_clean_clients_nothing(struct stage *s)
{
    const unsigned qos = 1 + (unsigned)world_random(s->world, 2);
    struct actor *sub = local_subscriber_at(s, 1, qos), *pub = actor_new_local(s, "pub");
    uint32_t next = 0;
    actor_connect(pub, 0, true);
    for (unsigned i = 0; i < 4; i++) {
        publish_every(100, pub, &next, qos, 300);
        world_cut(s->world, 1, 0);
        if (i % 2)
            world_cut(s->world, 0, 1);
        publish_every(100, pub, &next, qos, 5000 + world_random(s->world, 3000));
        nodes_heal(s);
    }
    actor_expect_all(sub, next, 15000);
    if (pub->acked_n != next || sub->got_n != next)
        stage_fail(s, "of %u messages %u were acknowledged, and %u came", next, pub->acked_n, sub->got_n);
}

/* The node of a clean subscriber is killed. Nobody waits until it counts as dead. */
static void a_lost_clean_subscriber_holds_nobody_up(struct stage *s)
{
    struct actor *pub = actor_new(s, "pub");
    uint32_t next = 0;
    pub->is_local = world_chance(s->world, 50);
    local_subscriber_at(s, 1, 1);
    actor_connect(pub, 0, true);
    world_down(s->world, 1);
    publish_some(pub, &next, FEW, 1);
    stage_run(s, 3500);
    if (pub->acked_n != FEW)
        stage_fail(s, "%u of %u were acknowledged, %u refused", pub->acked_n, FEW, pub->refused_n);
}

/* Before the partitions are founded, a session has one disk. Its node is restarted. */
static void nothing_is_acknowledged_for_a_dead_nodes_own_session(struct stage *s)
{
    const unsigned qos = 1 + (unsigned)world_random(s->world, 2);
    uint32_t next = 0;
    struct actor *sub = away_at(s, 1, qos), *pub = publisher_at(s, 0);
    publish_every(100, pub, &next, qos, 500);
    world_down(s->world, 1);
    publish_every(100, pub, &next, qos, 40000);
    if (!pub->refused_n)
        stage_fail(s, "no message was refused");
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    comes_back(sub, 1, pub, qos, true);
}

static void a_dead_nodes_own_session_is_given_up(struct stage *s)
{
    uint32_t next = 0;
    away_at(s, 1, 1);
    struct actor *pub = publisher_at(s, 0);
    world_down(s->world, 1);
    stage_run(s, PARTITIONS_RESTART_MS + 3000);
    publish_all(pub, "t", &next, FEW, 1);
}

/* The node that runs on ends its tunnels and streams after LINK_RESUME_MS. For the stalled one the link is
 * down for a moment only, and it has to be told. */
static void only_one_side_gives_the_link_up(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 1, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    publish_all(pub, "t", &next, FEW, 2);
    world_stall(s->world, 1, LINK_RESUME_MS + 400);
    world_break(s->world, 0, 1);
    stage_run(s, LINK_RESUME_MS + 2000);
    publish_all(pub, "t", &next, 2 * FEW, 2);
    actor_expect_all(sub, next, 5000);
}

/* The publisher's node loses its links, and dies before it knows of that. */
static void a_delayed_message_outlives_its_node(struct stage *s)
{
    static const char topic[] = "$delayed/20/t";
    struct actor *sub = subscriber_at(s, 2, 1), *pub = actor_new_local(s, "pub");
    uint32_t next = 0;
    actor_connect(pub, 0, true);
    publish_all(pub, topic, &next, FEW, 1);
    world_cut_link(s->world, 0, 1);
    world_cut_link(s->world, 0, 2);
    publish_on(pub, topic, &next, 2 * FEW, 1);
    stage_run(s, 500);
    world_down(s->world, 0);
    actor_expect_acked(sub, pub, 1, false, 120000);
}

static const struct scenario scenarios[] = {
    {"a_delayed_message_outlives_its_node", a_delayed_message_outlives_its_node, 3},
    {"only_one_side_gives_the_link_up", only_one_side_gives_the_link_up, 3},
    {"one_starts_while_another_stalls", one_starts_while_another_stalls, 3},
    {"all_start_one_by_one", all_start_one_by_one, 3},
    {"a_node_is_restarted", a_node_is_restarted, 3},
    {"all_are_restarted", all_are_restarted, 3},
    {"a_node_is_dead_for_a_while", a_node_is_dead_for_a_while, 3},
    {"order_over_a_long_stall", order_over_a_long_stall, 3},
    {"order_over_a_death", order_over_a_death, 3},
    {"order_over_a_cut_link", order_over_a_cut_link, 3},
    {"a_cut_link_costs_clean_clients_nothing", a_cut_link_costs_clean_clients_nothing, 3},
    {"a_lost_clean_subscriber_holds_nobody_up", a_lost_clean_subscriber_holds_nobody_up, 3},
    {"nothing_is_acknowledged_for_a_dead_nodes_own_session",
     nothing_is_acknowledged_for_a_dead_nodes_own_session, 3 + UNFOUNDED},
    {"a_dead_nodes_own_session_is_given_up", a_dead_nodes_own_session_is_given_up, 3 + UNFOUNDED},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
