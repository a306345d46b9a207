/* SPDX-License-Identifier: Apache-2.0 */
/* The way of a single will to its subscriber. */
#include "node/core/roam/inquiry.h"
#include "node/mesh/mesh_i.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

enum { HOME = 2, LAMPS = 6 };

static uint64_t link_gaps(const struct stage *s, uint32_t node)
{
    return s->world->nodes[node].mesh->counters[MC_LINK_GAPS];
}

/* A clean subscriber stays connected to a node that stalls until it counts as dead. */
static void a_stalled_node_gets_the_wills_it_missed(struct stage *s)
{
    struct actor *lamp = actor_new_local(s, "lamp"), *watcher = actor_new_local(s, "watcher");
    lamp->will_topic = "lamp";
    actor_connect(lamp, 0, true);
    actor_connect(watcher, HOME, true);
    actor_subscribe(watcher, "lamp", 1);
    world_stall(s->world, HOME, 30000);
    stage_run(s, 25000);
    actor_drop(lamp);
    stage_run(s, 20000);
    actor_expect_all(watcher, 1, 100);
    if (link_gaps(s, HOME) < 2 || !link_gaps(s, 0))
        stage_fail(s, "the gap is not counted on both sides");
}

static void a_node_alone_publishes_wills(struct stage *s)
{
    struct actor *lamp = actor_new_local(s, "lamp"), *watcher = actor_new_local(s, "watcher");
    lamp->will_topic = "lamp";
    actor_connect(lamp, HOME, true);
    actor_connect(watcher, HOME, true);
    actor_subscribe(watcher, "lamp", 1);
    world_cut_link(s->world, HOME, 0);
    world_cut_link(s->world, HOME, 1);
    stage_run(s, 2000);
    actor_drop(lamp);
    actor_expect_all(watcher, 1, INQUIRY_MS + 300);
}

/* On a single node, QoS 2 goes to the other shards only after a commit. */
static void a_will_follows_qos_2(struct stage *s)
{
    struct actor *watcher = actor_new(s, "watcher");
    actor_connect(watcher, 0, true);
    actor_subscribe(watcher, "state", 2);
    for (uint32_t i = 0; i < LAMPS; i++) {
        char id[16];
        snprintf(id, sizeof id, "lamp%u", i);
        struct actor *lamp = actor_new(s, id);
        lamp->will_topic = "state";
        actor_connect(lamp, 0, false);
        world_disk_hang(s->world, 0, 1000);
        actor_publish(lamp, "state", 1, 2);
        stage_run(s, 200);
        lamp->will_topic = NULL;
        actor_connect(lamp, 0, false);
        actor_publish(lamp, "state", 2, 1);
        stage_run(s, 1500);
        const uint32_t *got = watcher->got;
        if (watcher->got_n != 3 || got[0] != 1 || got[1] != 0 || got[2] != 2)
            stage_fail(s, "%s: %u messages: %u, %u, %u", id, watcher->got_n, got[0], got[1], got[2]);
        watcher->got_n = 0;
    }
}

/* A lamp moves to another node while its will is held up on the link to a clean subscriber, as by a lost
 * packet. It publishes 1 after each CONNACK, and may have to connect so many times. */
static void lamp_move(struct stage *s, uint64_t delay_ms, uint32_t connects_max)
{
    struct actor *old = actor_new_local(s, "lamp"), *lamp = actor_new_local(s, "lamp");
    struct actor *watcher = actor_new_local(s, "watcher");
    uint32_t connects = 0, announced = 0;
    old->will_topic = lamp->will_topic = "lamp";
    actor_connect(watcher, 1, true);
    actor_subscribe(watcher, "lamp", 1);
    actor_connect(old, HOME, true);
    stage_run(s, 1000);
    world_cut(s->world, HOME, 1);
    actor_drop(old);
    for (const uint64_t heal_ms = world_now_ms(s->world) + delay_ms;
         world_now_ms(s->world) < heal_ms + 2000;) {
        if (world_now_ms(s->world) >= heal_ms && world_has_cut(s->world, HOME))
            world_heal(s->world);
        if (!lamp->pipe) {
            connects++;
            actor_connect_begin(lamp, 0, true);
        } else if (announced < connects && actor_is_online(lamp)) {
            announced = connects;
            actor_publish(lamp, "lamp", 1, 1);
        }
        stage_turn(s);
    }
    if (strcmp(watcher->last_payload, "1") != 0 || connects > connects_max)
        stage_fail(s, "the last state is \"%s\" after %u connects", watcher->last_payload, connects);
}

static void a_connect_waits_for_a_forwarded_will(struct stage *s)
{
    lamp_move(s, 50 + world_random(s->world, 100), 1);
}

static void a_will_that_is_forwarded_late_is_corrected(struct stage *s)
{
    lamp_move(s, 350 + world_random(s->world, 100), 2);
}

static const struct scenario scenarios[] = {
    {"a_stalled_node_gets_the_wills_it_missed", a_stalled_node_gets_the_wills_it_missed, 3},
    {"a_node_alone_publishes_wills", a_node_alone_publishes_wills, 3},
    {"a_will_follows_qos_2", a_will_follows_qos_2, 1},
    {"a_connect_waits_for_a_forwarded_will", a_connect_waits_for_a_forwarded_will, 3},
    {"a_will_that_is_forwarded_late_is_corrected", a_will_that_is_forwarded_late_is_corrected, 3},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
