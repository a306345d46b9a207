/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/memory/state.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

/* Wills of clean clients whose node is gone: published once, by whoever sees that the client is gone, too. */

enum { HOME = 1, DEAD_MS = 40000, BACK_MS = 15000, LAMPS = 8 };

struct scene {
    struct actor *lamp;    /* at HOME */
    struct actor *watcher; /* elsewhere */
};

static struct scene scene_new(struct stage *s)
{
    struct scene sc = {.lamp = actor_new_local(s, "lamp"), .watcher = actor_new(s, "watcher")};
    sc.lamp->will_topic = "lamp/gone";
    actor_connect(sc.watcher, 0, true);
    actor_subscribe(sc.watcher, "lamp/gone", 1);
    actor_connect(sc.lamp, HOME, true);
    stage_run(s, 1000);
    return sc;
}

static void expect_wills(struct stage *s, const struct scene *sc, uint32_t n, const char *when)
{
    if (sc->watcher->got_n != n)
        stage_fail(s, "%s: %u wills instead of %u", when, sc->watcher->got_n, n);
}

static void its_node_dies(struct stage *s)
{
    struct scene sc = scene_new(s);
    world_down(s->world, HOME);
    stage_run(s, DEAD_MS);
    expect_wills(s, &sc, 1, "the node is dead");
    world_up(s->world, HOME, WORLD_SAME_ADDRESS);
    stage_run(s, BACK_MS);
    expect_wills(s, &sc, 1, "the node is back");
}

static void its_keeper_has_no_memory(struct stage *s)
{
    const struct world_node *nodes = s->world->nodes;
    struct scene sc = scene_new(s);
    actor_drop(sc.lamp);
    stage_run(s, 1000);
    node_memory(nodes[0].node)->level = node_memory(nodes[2].node)->level = MEMORY_EXHAUSTED;
    actor_connect(sc.lamp, HOME, true);
    stage_run(s, 1000);
    node_memory(nodes[0].node)->level = node_memory(nodes[2].node)->level = MEMORY_AMPLE;
    const uint64_t counted =
        mesh_counter(nodes[0].mesh, MC_WILLS_NOT_COPIED) + mesh_counter(nodes[2].mesh, MC_WILLS_NOT_COPIED);
    if (counted != 1)
        stage_fail(s, "%u wills count as not copied", (unsigned)counted);
    world_down(s->world, HOME);
    stage_run(s, DEAD_MS);
    expect_wills(s, &sc, 1, "the node is dead");
    world_up(s->world, HOME, WORLD_SAME_ADDRESS);
    stage_run(s, BACK_MS);
    expect_wills(s, &sc, 2, "the node is back");
}

static void its_node_starts_again(struct stage *s)
{
    struct scene sc = scene_new(s);
    world_crash(s->world, HOME, s->world->nodes[HOME].shards);
    stage_run(s, DEAD_MS);
    expect_wills(s, &sc, 1, "the node has started again");
}

/* CONNACK says that the will is kept. */
static void its_node_dies_behind_the_connack(struct stage *s)
{
    struct scene sc = scene_new(s);
    actor_drop(sc.lamp);
    stage_run(s, 1000);
    actor_connect(sc.lamp, HOME, true);
    world_crash(s->world, HOME, s->world->nodes[HOME].shards);
    stage_run(s, DEAD_MS);
    expect_wills(s, &sc, 2, "the node has started again");
}

static void it_comes_back_elsewhere(struct stage *s)
{
    struct scene sc = scene_new(s);
    world_down(s->world, HOME);
    stage_run(s, 500);
    actor_connect(sc.lamp, 2, true);
    stage_run(s, DEAD_MS);
    expect_wills(s, &sc, 0, "the client is at another node");
    world_up(s->world, HOME, WORLD_SAME_ADDRESS);
    stage_run(s, BACK_MS);
    expect_wills(s, &sc, 0, "the node is back");
    actor_drop(sc.lamp);
    stage_run(s, 1000);
    expect_wills(s, &sc, 1, "the client is gone");
}

/* The client is gone and so is its will from the store, but its node is cut off: no partition has it yet.
 */
static void its_node_starts_again_with_it_on_its_way(struct stage *s)
{
    struct scene sc = scene_new(s);
    world_cut_link(s->world, HOME, 0);
    world_cut_link(s->world, HOME, 2);
    stage_run(s, 1500);
    actor_drop(sc.lamp);
    stage_run(s, 1000);
    expect_wills(s, &sc, 0, "the link is cut");
    world_crash(s->world, HOME, s->world->nodes[HOME].shards);
    stage_run(s, 1000);
    world_heal(s->world);
    stage_run(s, BACK_MS);
    expect_wills(s, &sc, 1, "the node has started again");
}

/* It dies right behind the client, and has sessions for it in several shards. */
static void its_node_dies_a_moment_later(struct stage *s)
{
    enum { ROUNDS = 12, WATCHERS = 3, LATER_MS = 25 };
    const uint32_t home = s->world->nodes_n > 1 ? HOME : 0;
    struct actor *lamp = actor_new_local(s, "lamp"), *watchers[WATCHERS];
    lamp->will_topic = "lamp/gone";
    for (uint32_t i = 0; i < WATCHERS; i++) {
        char id[8];
        snprintf(id, sizeof id, "w%u", i);
        watchers[i] = actor_new(s, id);
        actor_connect(watchers[i], home, false);
        actor_subscribe(watchers[i], "lamp/gone", 1);
    }
    for (uint32_t round = 0; round < ROUNDS; round++) {
        actor_connect(lamp, home, true);
        stage_run(s, 200);
        for (uint32_t i = 0; i < WATCHERS; i++)
            watchers[i]->got_n = 0;
        actor_drop(lamp);
        stage_run(s, world_random(s->world, LATER_MS));
        world_crash(s->world, home, s->world->nodes[home].shards);
        stage_run(s, 500);
        for (uint32_t i = 0; i < WATCHERS; i++)
            actor_connect(watchers[i], home, false);
        stage_run(s, 6000);
        for (uint32_t i = 0; i < WATCHERS; i++)
            if (!watchers[i]->got_n)
                stage_fail(s, "round %u: watcher %u has no will", round, i);
    }
}

/* Node and client are there, but nobody else sees them: the client has to say that it is there. */
static void its_node_is_cut_off(struct stage *s)
{
    struct scene sc = scene_new(s);
    world_cut_link(s->world, HOME, 0);
    world_cut_link(s->world, HOME, 2);
    stage_run(s, DEAD_MS);
    expect_wills(s, &sc, 1, "the node is cut off");
    if (!sc.lamp->pipe)
        stage_fail(s, "the client was disconnected while its node was cut off");
    world_heal_link(s->world, HOME, 0);
    world_heal_link(s->world, HOME, 2);
    stage_run(s, BACK_MS);
    if (sc.lamp->pipe)
        stage_fail(s, "the will was published, and the client is still connected");
    expect_wills(s, &sc, 1, "the node is heard again");
}

/* So many lamps that each of the other nodes is the keeper of some. */
static void lamps_connect(struct stage *s, struct actor *lamps[LAMPS])
{
    for (uint32_t i = 0; i < LAMPS; i++) {
        char id[8];
        snprintf(id, sizeof id, "lamp%u", i);
        lamps[i] = actor_new_local(s, id);
        lamps[i]->will_topic = "lamp/gone";
        actor_connect(lamps[i], HOME, true);
    }
}

static struct scene scene_of_lamps(struct stage *s, struct actor *lamps[LAMPS])
{
    struct scene sc = {.watcher = actor_new_local(s, "watcher")};
    actor_connect(sc.watcher, 0, true);
    actor_subscribe(sc.watcher, "lamp/gone", 1);
    lamps_connect(s, lamps);
    stage_run(s, 1000);
    return sc;
}

/* The keeper takes both other nodes for dead, and then meets them one after the other. */
static void its_keeper_is_cut_off(struct stage *s)
{
    struct actor *lamps[LAMPS];
    struct scene sc = scene_of_lamps(s, lamps);
    node_part(s, 0);
    stage_run(s, DEAD_MS + world_random(s->world, 10000));
    expect_wills(s, &sc, 0, "the keeper is cut off");
    world_heal(s->world);
    stage_run(s, DEAD_MS);
    expect_wills(s, &sc, 0, "the keeper is back");
    for (uint32_t i = 0; i < LAMPS; i++)
        if (!lamps[i]->pipe)
            stage_fail(s, "lamp %u of a healthy node was disconnected", i);
}

/* Node 2 is gone, so node 0 has the copies of all wills. Then it is left alone. */
static struct scene scene_of_a_survivor(struct stage *s)
{
    struct actor *lamps[LAMPS];
    stage_run(s, DEAD_MS);
    struct scene sc = scene_of_lamps(s, lamps);
    world_down(s->world, HOME);
    stage_run(s, DEAD_MS);
    return sc;
}

static void its_keeper_waits_for_a_majority(struct stage *s)
{
    world_down(s->world, 2);
    struct scene sc = scene_of_a_survivor(s);
    expect_wills(s, &sc, 0, "the keeper is alone");
    world_up(s->world, 2, WORLD_SAME_ADDRESS);
    stage_run(s, DEAD_MS);
    expect_wills(s, &sc, LAMPS, "the keeper has a majority");
}

static void its_keeper_serves_alone(struct stage *s)
{
    s->world->serves = true;
    world_crash(s->world, 0, s->world->nodes[0].shards);
    stage_whole(s);
    world_down(s->world, 2);
    struct scene sc = scene_of_a_survivor(s);
    expect_wills(s, &sc, LAMPS, "the keeper is alone");
}

static void its_keeper_knows_who_has_left(struct stage *s)
{
    world_stop(s->world, 2);
    struct scene sc = scene_of_a_survivor(s);
    expect_wills(s, &sc, LAMPS, "the keeper is one of two members");
}

/* Another node has it since that one is back, and hears that it is over. */
static void its_keeper_is_back(struct stage *s)
{
    enum { SECOND = 2 };
    struct scene sc = {.watcher = actor_new(s, "watcher")};
    struct actor *lamps[LAMPS];
    actor_connect(sc.watcher, 0, true);
    actor_subscribe(sc.watcher, "lamp/gone", 1);
    world_down(s->world, SECOND);
    stage_run(s, DEAD_MS);
    lamps_connect(s, lamps);
    world_up(s->world, SECOND, WORLD_SAME_ADDRESS);
    stage_whole(s);
    stage_run(s, 3000);
    for (uint32_t i = 0; i < LAMPS; i++) {
        lamps[i]->will_topic = NULL;
        actor_connect(lamps[i], HOME, true);
    }
    stage_run(s, 1000);
    expect_wills(s, &sc, LAMPS, "the clients have come again");
    world_cut_link(s->world, 0, HOME);
    world_cut_link(s->world, 0, SECOND);
    stage_run(s, DEAD_MS);
    expect_wills(s, &sc, LAMPS, "the watcher's node is cut off");
}

/* A lamp changes its node again and again, while it is connected, and says each time that it is on: who is at
 * a third node hears of the old connection's end first. A lamp without a will says that itself, with QoS 0.
 */
static void lamp_hop(struct stage *s, bool has_will)
{
    enum { HOPS = 10 };
    struct actor *lamps[2] = {actor_new_local(s, "lamp"), actor_new_local(s, "lamp")},
                 *watcher = actor_new(s, "watcher");
    watcher->is_local = !has_will || world_chance(s->world, 50);
    actor_connect(watcher, 2, true);
    actor_subscribe(watcher, "lamp/state", 1);
    s->world->slow_ms[0][2] = watcher->is_local ? 70 : 30; /* within what a takeover waits for each */
    if (!has_will || world_chance(s->world, 50))           /* only quick nodes can beat that link */
        s->world->step_ms = s->world->commit_ms = 1;
    for (uint32_t i = 1; i <= HOPS; i++) {
        struct actor *lamp = lamps[i % 2];
        if (has_will)
            lamp->will_topic = "lamp/state"; /* it says 0 */
        else
            actor_publish(lamps[1 - i % 2], "lamp/state", 0, 0);
        actor_connect(lamp, i % 2, true);
        actor_publish(lamp, "lamp/state", i, 1);
        stage_run(s, 500);
        /* The takeover may end a connection whose last message is still on its way to the node. */
        const uint64_t due = has_will ? 2 * i - 1 : world_counter(s->world, "messages.received");
        if (!due || watcher->got_n != due || watcher->got[watcher->got_n - 1] != i)
            stage_fail(s, "hop %u: the last of %u messages says %u", i, watcher->got_n,
                       watcher->got_n ? watcher->got[watcher->got_n - 1] : 0);
    }
}

static void it_comes_before_what_follows(struct stage *s)
{
    lamp_hop(s, true);
}

static void a_last_message_comes_before_what_follows(struct stage *s)
{
    lamp_hop(s, false);
}

static const struct scenario scenarios[] = {
    {"its_node_dies", its_node_dies, 3},
    {"its_node_starts_again", its_node_starts_again, 3},
    {"its_node_starts_again_with_it_on_its_way", its_node_starts_again_with_it_on_its_way, 3},
    {"its_node_dies_a_moment_later", its_node_dies_a_moment_later, 3},
    {"a_single_node_dies_a_moment_later", its_node_dies_a_moment_later, 1},
    {"its_node_dies_behind_the_connack", its_node_dies_behind_the_connack, 3},
    {"it_comes_back_elsewhere", it_comes_back_elsewhere, 3},
    {"its_node_is_cut_off", its_node_is_cut_off, 3},
    {"its_keeper_has_no_memory", its_keeper_has_no_memory, 3},
    {"its_keeper_is_cut_off", its_keeper_is_cut_off, 3},
    {"its_keeper_waits_for_a_majority", its_keeper_waits_for_a_majority, 3},
    {"its_keeper_serves_alone", its_keeper_serves_alone, 3},
    {"its_keeper_knows_who_has_left", its_keeper_knows_who_has_left, 3},
    {"its_keeper_is_back", its_keeper_is_back, 3},
    {"it_comes_before_what_follows", it_comes_before_what_follows, 3},
    {"a_last_message_comes_before_what_follows", a_last_message_comes_before_what_follows, 3},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
