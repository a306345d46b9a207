/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>
#include <stdlib.h>

/* Sessions, retained messages and client ids, while nodes start, clocks differ and the network splits. */

enum { SHORT_S = 4 };

/* A client that stays connected for longer than its session may be alone. */
static void connected_longer_than_its_expiry(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    sub->expiry_s = SHORT_S;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 1);
    actor_connect(pub, 1, false);
    stage_run(s, SHORT_S * 1500);
    sub->is_deaf = true;
    publish_some(pub, &next, FEW, 1);
    stage_run(s, 500);
    world_crash(s->world, 1, s->world->nodes[1].shards);
    sub->is_deaf = false;
    stage_run(s, 100);
    actor_connect(sub, 1, false);
    if (!sub->session_present)
        stage_fail(s, "the session is gone, though it was never alone for %u s", (unsigned)SHORT_S);
    actor_expect_acked(sub, pub, 1, false, 5000);
}

/* Power is back, and the client is quicker than the nodes that have its session. */
static void its_client_comes_before_the_nodes_have_met(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub");
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 1);
    stage_run(s, 1000);
    for (uint32_t i = 0; i < 3; i++)
        world_down(s->world, i);
    world_up(s->world, 0, WORLD_SAME_ADDRESS);
    actor_connect_begin(sub, 0, false);
    stage_run(s, world_random(s->world, 100));
    world_up(s->world, 2, WORLD_SAME_ADDRESS);
    stage_run(s, world_random(s->world, 100));
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    if (stage_until(s, actor_is_online, sub, 6000, "CONNACK") && !sub->session_present)
        stage_fail(s, "the client was told of a new session before the nodes had met");
}

/* A node starts with an empty disk in a cluster that has clients. */
static void clients_come_before_a_new_node_has_met_others(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = actor_new(s, "pub"), *c = actor_new(s, "c");
    uint32_t next = 0;
    actor_connect(sub, 0, false);
    actor_subscribe(sub, "t", 1);
    actor_connect(c, 1, false);
    stage_run(s, 500);
    actor_drop(c);
    world_down(s->world, 2);
    world_wipe(s->world, 2);
    stage_run(s, 1000);
    world_up(s->world, 2, WORLD_SAME_ADDRESS);
    actor_connect_begin(c, 2, false);
    actor_connect(pub, 2, false);
    publish_some(pub, &next, FEW, 1);
    if (stage_until(s, actor_is_online, c, 6000, "CONNACK") && !c->session_present)
        stage_fail(s, "the client was told of a new session before the node had met the others");
    actor_expect_acked(sub, pub, 1, true, 15000);
}

/* ---- clocks ----------------------------------------------------------------------------------------- */

static void expect_kept(struct stage *s, struct actor *sub, uint32_t node)
{
    actor_connect(sub, node, false);
    if (!sub->session_present)
        stage_fail(s, "a clock was set, and the session is gone");
}

/* It has been away for a quarter of the time that it may be. */
static void clock_is_set_ahead(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub");
    sub->expiry_s = 120;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 1);
    actor_drop(sub);
    stage_run(s, 2000);
    for (uint32_t i = 0; i < world_nodes(s->world); i++)
        world_clock_jump(s->world, i, 3600 * 1000);
    stage_run(s, 9000);
    expect_kept(s, sub, 1);
}

/* Nothing could be stored since, and then the nodes die. */
static void clock_is_set_while_the_disk_is_full(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub");
    sub->expiry_s = 120;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 1);
    actor_drop(sub);
    stage_run(s, 2000);
    for (uint32_t i = 0; i < world_nodes(s->world); i++) {
        world_disk_full(s->world, i, true);
        world_clock_jump(s->world, i, 3600 * 1000);
    }
    stage_run(s, 2000);
    for (uint32_t i = 0; i < world_nodes(s->world); i++) {
        world_crash(s->world, i, s->world->nodes[i].shards);
        world_disk_full(s->world, i, false);
    }
    stage_run(s, 7000);
    expect_kept(s, sub, 1);
}

static void clock_is_set_back(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub");
    sub->expiry_s = SHORT_S;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 1);
    actor_drop(sub);
    stage_run(s, 1000);
    for (uint32_t i = 0; i < world_nodes(s->world); i++)
        world_clock_jump(s->world, i, -3600 * 1000);
    stage_run(s, SHORT_S * 3000);
    if (world_has_stored(s->world, "sub"))
        stage_fail(s, "a clock was set back, and a session of %u s is still there", (unsigned)SHORT_S);
}

/* Nodes whose clocks differ by a minute, and a session that may be alone for half of one. */
static void clocks_differ(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub");
    sub->expiry_s = 30;
    start_with_clock(s, 2, 60 * 1000);
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 1);
    stage_run(s, 1000);
    actor_drop(sub);
    stage_run(s, 2000);
    expect_kept(s, sub, 2);
}

/* A publisher goes from one node to another, which cannot hear of what it said there. */
static void the_last_one_is_retained(struct stage *s, uint32_t from, uint32_t to)
{
    struct actor *pub = actor_new_local(s, "pub");
    actor_connect(pub, from, true);
    actor_retain(pub, "r", "older");
    stage_run(s, 100);
    actor_drop(pub);
    actor_connect(pub, to, true);
    actor_retain(pub, "r", "newer");
    stage_run(s, 500);
    nodes_heal(s);
    expect_retained(s, "r", "newer");
}

/* A larger error of one clock is outvoted, and never reaches the stamps. */
enum { UNNOTICED_MS = 30 * 1000 };

static void cut_off(struct stage *s, uint32_t node)
{
    for (uint32_t i = 0; i < world_nodes(s->world); i++)
        if (i != node)
            world_cut_link(s->world, node, i);
}

static void the_last_one_is_retained_by_a_clock_set_ahead(struct stage *s)
{
    cut_off(s, 1);
    world_clock_jump(s->world, 1, UNNOTICED_MS);
    stage_run(s, 1000);
    the_last_one_is_retained(s, 1, 2);
}
/* A node knows how far the clock of another one is ahead, and starts again where it cannot hear of it. */
static void the_last_one_is_retained_after_a_restart(struct stage *s)
{
    start_with_clock(s, 2, UNNOTICED_MS);
    stage_run(s, 1000);
    cut_off(s, 1);
    world_crash(s->world, 1, s->world->nodes[1].shards);
    stage_run(s, 4000);
    the_last_one_is_retained(s, 2, 1);
}
/* Node 0 hears of that clock, and tells node 2. */
static void the_last_one_is_retained_by_a_clock_that_began_ahead(struct stage *s)
{
    world_down(s->world, 1);
    world_cut_link(s->world, 1, 2);
    world_clock_jump(s->world, 1, 7200 * 1000);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    stage_run(s, 4000);
    the_last_one_is_retained(s, 1, 2);
}

/* Node 2 has no link to the node whose clock is ahead, and no client sends anything. */
static void idle_links_carry_stamps(struct stage *s)
{
    const struct world_node *ahead = &s->world->nodes[1], *far = &s->world->nodes[2];
    world_cut_link(s->world, 1, 2);
    stage_run(s, 4000);
    const uint64_t stamp = node_stamp(ahead->node, world_node_clock_ms(ahead) + 7200 * 1000);
    stage_run(s, 3000);
    if (node_stamp(far->node, world_node_clock_ms(far)) <= stamp)
        stage_fail(s, "a later stamp is lower");
}

/* A node that stands still reads a publisher's message after its next one has reached another node. */
static void retained_and_read_late(struct stage *s)
{
    struct actor *before = actor_new_local(s, "pub"), *pub = actor_new_local(s, "pub");
    actor_connect(before, 0, true);
    stage_run(s, 500);
    world_stall(s->world, 0, 2000 + (uint32_t)world_random(s->world, 30000));
    actor_retain(before, "r", "older");
    actor_connect(pub, 1, true);
    actor_retain(pub, "r", "newer");
    stage_run(s, 33000);
    nodes_heal(s);
    expect_retained(s, "r", "newer");
}

/* ---- the newer connection ----------------------------------------------------------------------------- */

/* One client id on both sides of a cut, a tenth of a second apart. */
static void newer_on(struct stage *s, uint32_t older, uint32_t newer)
{
    struct actor *two[2] = {actor_new_local(s, "same"), actor_new_local(s, "same")};
    node_part(s, 2);
    actor_connect(two[0], older, true);
    stage_run(s, 100);
    actor_connect(two[1], newer, true);
    stage_run(s, 2000);
    nodes_heal(s);
    if (two[0]->pipe || !two[1]->pipe)
        stage_fail(s, "of two connections the %s stays", two[0]->pipe ? "older one" : "newer one does not");
}

static void the_newer_connection_stays(struct stage *s)
{
    newer_on(s, 2, 0);
}
static void the_newer_one_of_the_smaller_side_stays(struct stage *s)
{
    newer_on(s, 1, 2);
}
static void the_newer_one_stays_by_a_slow_clock(struct stage *s)
{
    start_with_clock(s, 2, UNNOTICED_MS);
    newer_on(s, 2, 0);
}
static void the_newer_one_stays_by_a_fast_clock(struct stage *s)
{
    start_with_clock(s, 2, -60 * 1000);
    newer_on(s, 0, 2);
}

/* The clock of a node is set back by a minute, and the node begins anew while it is cut off. Then the client
 * goes there from another one. */
static void the_newer_one_stays_after_a_start_alone(struct stage *s)
{
    struct actor *two[2] = {actor_new_local(s, "same"), actor_new_local(s, "same")};
    actor_connect(two[0], 0, true);
    actor_subscribe(two[0], "t", 1);
    world_clock_jump(s->world, 2, -60 * 1000);
    stage_run(s, 2000);
    world_cut_link(s->world, 2, 0);
    world_cut_link(s->world, 2, 1);
    world_down(s->world, 2);
    world_up(s->world, 2, WORLD_SAME_ADDRESS);
    stage_run(s, 4000);
    actor_connect(two[1], 2, true);
    stage_run(s, 1000);
    nodes_heal(s);
    if (two[0]->pipe || !two[1]->pipe)
        stage_fail(s, "of two connections the %s stays", two[0]->pipe ? "older one" : "newer one does not");
}

static const struct scenario scenarios[] = {
    {"connected_longer_than_its_expiry", connected_longer_than_its_expiry, 3},
    {"its_client_comes_before_the_nodes_have_met", its_client_comes_before_the_nodes_have_met, 3},
    {"clients_come_before_a_new_node_has_met_others", clients_come_before_a_new_node_has_met_others, 3},
    {"clock_is_set_ahead", clock_is_set_ahead, 3},
    {"clock_is_set_back", clock_is_set_back, 3},
    {"clock_is_set_while_the_disk_is_full", clock_is_set_while_the_disk_is_full, 3},
    {"clocks_differ", clocks_differ, 3},
    {"the_last_one_is_retained_by_a_clock_set_ahead", the_last_one_is_retained_by_a_clock_set_ahead, 3},
    {"the_last_one_is_retained_after_a_restart", the_last_one_is_retained_after_a_restart, 3},
    {"the_last_one_is_retained_by_a_clock_that_began_ahead",
     the_last_one_is_retained_by_a_clock_that_began_ahead, 3},
    {"idle_links_carry_stamps", idle_links_carry_stamps, 3},
    {"retained_and_read_late", retained_and_read_late, 3},
    {"the_newer_connection_stays", the_newer_connection_stays, 3},
    {"the_newer_one_of_the_smaller_side_stays", the_newer_one_of_the_smaller_side_stays, 3},
    {"the_newer_one_stays_by_a_slow_clock", the_newer_one_stays_by_a_slow_clock, 3},
    {"the_newer_one_stays_by_a_fast_clock", the_newer_one_stays_by_a_fast_clock, 3},
    {"the_newer_one_stays_after_a_start_alone", the_newer_one_stays_after_a_start_alone, 3},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
