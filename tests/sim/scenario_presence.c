/* SPDX-License-Identifier: Apache-2.0 */
/* Devices publish a retained 1 after each CONNACK, and have the retained will 0. They leave a node that has a
 * fault. In the end each device's last state has to be true: in the retained messages of all nodes, and at a
 * persistent and a clean subscriber. */
#include "node/mesh/mesh_i.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

enum { HOME = 2, DEVICES = 6, CLEAN_DEVICES = 2, REST_MS = 12000 };

struct device {
    char topic[16];
    struct actor *at_home, *moved;
    struct actor *watchers[2];
    bool is_on;
};

struct fleet {
    struct stage *stage;
    struct device devices[DEVICES];
    uint32_t closed; /* newer connections that the cluster has closed */
};

static void announce(struct actor *a, uint32_t node)
{
    actor_connect(a, node, a->is_local);
    actor_publish(a, a->will_topic, 1, 1);
}

static struct actor *device_actor(struct stage *s, const struct device *d, uint32_t number)
{
    struct actor *a = actor_new(s, d->topic);
    a->is_local = number < CLEAN_DEVICES;
    a->will_topic = d->topic;
    a->will_delay_s = number == DEVICES - 1;
    a->retains = true;
    return a;
}

static void fleet_init(struct fleet *f, struct stage *s)
{
    *f = (struct fleet){.stage = s};
    const bool has_clean_watchers = world_chance(s->world, 50); /* else wills go only through the outbox */
    for (uint32_t i = 0; i < DEVICES; i++) {
        struct device *d = &f->devices[i];
        snprintf(d->topic, sizeof d->topic, "d%u", i);
        for (uint32_t k = 0; k < 2; k++) {
            char id[16];
            snprintf(id, sizeof id, "w%u-%u", i, k);
            d->watchers[k] = k && has_clean_watchers ? actor_new_local(s, id) : actor_new(s, id);
            actor_connect(d->watchers[k], k, true);
            actor_subscribe(d->watchers[k], d->topic, 1);
        }
        d->at_home = device_actor(s, d, i);
        d->moved = device_actor(s, d, i);
        announce(d->at_home, HOME);
    }
    stage_run(s, 1000);
}

/* The node notices in its next turn, so a stalled one when it wakes. */
static void fleet_close_old(struct fleet *f)
{
    for (struct device *d = f->devices; d < f->devices + DEVICES; d++)
        if (d->at_home->pipe)
            pipe_drop(d->at_home->pipe);
}

static void fleet_move(struct fleet *f)
{
    for (uint32_t i = 0; i < DEVICES; i++) {
        announce(f->devices[i].moved, i % 2);
        f->devices[i].is_on = true;
    }
}

/* A device that is closed connects again. */
static void fleet_run(struct fleet *f, uint64_t ms)
{
    for (const uint64_t end = world_now_ms(f->stage->world) + ms; world_now_ms(f->stage->world) < end;) {
        stage_run(f->stage, 100);
        for (struct device *d = f->devices; d < f->devices + DEVICES; d++) {
            if (!d->is_on || d->moved->pipe)
                continue;
            f->closed++;
            announce(d->moved, d->moved->node);
        }
    }
}

static void state_check(struct stage *s, const struct device *d, const struct actor *by)
{
    if (strcmp(by->last_payload, d->is_on ? "1" : "0") != 0)
        stage_fail(s, "%s is %s, but %s at node %u has \"%s\"", d->topic, d->is_on ? "on" : "off", by->id,
                   by->node, by->last_payload);
}

static void fleet_judge(struct fleet *f)
{
    struct stage *s = f->stage;
    struct actor *reader = actor_new_local(s, "reader");
    world_heal(s->world);
    stage_whole(s);
    fleet_run(f, REST_MS);
    for (uint32_t node = 0; node < world_nodes(s->world); node++) {
        actor_connect(reader, node, true);
        for (const struct device *d = f->devices; d < f->devices + DEVICES; d++) {
            reader->last_payload[0] = 0;
            actor_subscribe(reader, d->topic, 0);
            stage_run(s, 200);
            state_check(s, d, reader);
            state_check(s, d, d->watchers[node % 2]);
        }
    }
}

/* Where the node can ask the others in time, no will comes late. */
static void fleet_judge_undisturbed(struct fleet *f)
{
    fleet_judge(f);
    if (f->closed)
        stage_fail(f->stage, "%u newer connections were closed", f->closed);
}

static uint32_t ms_between(struct stage *s, uint32_t low, uint32_t high)
{
    return low + (uint32_t)world_random(s->world, high - low);
}

/* ---- stalls ---- */

static void fleet_leave_stalled(struct fleet *f, uint32_t ms)
{
    world_stall(f->stage->world, HOME, ms);
    fleet_close_old(f);
    fleet_move(f);
    fleet_run(f, ms);
}

static void presence_after_a_short_stall(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    fleet_leave_stalled(&f, ms_between(s, 200, 3000));
    fleet_judge(&f);
}

static void presence_after_a_long_stall(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    fleet_leave_stalled(&f, ms_between(s, 6000, 20000));
    fleet_judge_undisturbed(&f);
}

static void presence_after_a_stall_with_open_sockets(struct stage *s)
{
    struct fleet f;
    const uint32_t ms = ms_between(s, 2000, 10000);
    fleet_init(&f, s);
    world_stall(s->world, HOME, ms);
    fleet_move(&f);
    fleet_run(&f, ms);
    fleet_judge_undisturbed(&f);
}

/* The devices move and leave again. The stalled node will read an old 1 from each socket. */
static void fleet_leave_twice(struct fleet *f, bool closes_old)
{
    struct stage *s = f->stage;
    const uint32_t ms = ms_between(s, 6000, 20000);
    world_stall(s->world, HOME, ms);
    for (struct device *d = f->devices; d < f->devices + DEVICES; d++)
        actor_publish(d->at_home, d->topic, 1, 1);
    if (closes_old)
        fleet_close_old(f);
    fleet_move(f);
    stage_run(s, 500);
    for (struct device *d = f->devices; d < f->devices + DEVICES; d++) {
        actor_drop(d->moved);
        d->is_on = false;
    }
    stage_run(s, ms);
}

static void presence_of_devices_that_are_gone_again(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    fleet_leave_twice(&f, true);
    fleet_judge(&f);
}

/* The old sockets stay open until long after the node is back, as until their keep alive runs out. */
static void presence_with_half_open_sockets(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    fleet_leave_twice(&f, false);
    stage_run(s, 5000);
    fleet_close_old(&f);
    fleet_judge(&f);
}

/* A proxy has passed a CONNECT to the stalled node, and closes that connection only after the node has read
 * it. */
static void presence_after_an_old_connect(struct stage *s)
{
    struct fleet f;
    const uint32_t ms = ms_between(s, 6000, 20000);
    fleet_init(&f, s);
    for (struct device *d = f.devices; d < f.devices + DEVICES; d++)
        actor_drop(d->at_home);
    stage_run(s, 500);
    world_stall(s->world, HOME, ms);
    const uint64_t close_ms = world_now_ms(s->world) + ms + ms_between(s, 0, 800);
    for (struct device *d = f.devices; d < f.devices + DEVICES; d++)
        actor_connect_begin(d->at_home, HOME, d->at_home->is_local);
    fleet_move(&f);
    while (world_now_ms(s->world) < close_ms)
        stage_turn(s);
    fleet_close_old(&f);
    fleet_judge(&f);
}

/* ---- cuts, restarts and takeovers ---- */

static void home_cut(struct stage *s)
{
    world_cut_link(s->world, HOME, 0);
    world_cut_link(s->world, HOME, 1);
}

/* The node publishes the wills before it notices the cut. */
static void presence_after_a_short_cut(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    home_cut(s);
    fleet_close_old(&f);
    fleet_move(&f);
    fleet_judge(&f);
}

/* The old connections end late, as by their keep alive. */
static void fleet_leave_cut_off(struct fleet *f)
{
    home_cut(f->stage);
    fleet_move(f);
    fleet_run(f, ms_between(f->stage, 0, 20000));
    fleet_close_old(f);
    fleet_run(f, 8000);
}

static void presence_after_a_long_cut(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    fleet_leave_cut_off(&f);
    fleet_judge(&f);
}

static void presence_after_a_cut_and_a_restart(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    fleet_leave_cut_off(&f);
    world_crash(s->world, HOME, s->world->nodes[HOME].shards);
    fleet_judge(&f);
}

/* The cut ends around the time at which the sides take each other for dead. The links then drop their
 * frames, and the keepers have not published their copies yet. */
static void presence_of_devices_that_leave_during_a_cut(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    home_cut(s);
    stage_run(s, ms_between(s, 0, 2000));
    fleet_close_old(&f);
    stage_run(s, ms_between(s, 3000, 7000));
    fleet_judge(&f);
}

/* The old connections end only after the cut. */
static void presence_after_a_cut_with_open_sockets(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    home_cut(s);
    fleet_move(&f);
    fleet_run(&f, ms_between(s, 0, 12000));
    world_heal(s->world);
    fleet_run(&f, ms_between(s, 0, 5000));
    fleet_close_old(&f);
    fleet_judge(&f);
}

/* A clean start does not wait for a leader, so the stored session keeps its will. */
static void presence_after_a_clean_start_without_a_leader(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    if (world_chance(s->world, 50))
        home_cut(s);
    else
        world_stall(s->world, HOME, ms_between(s, 1000, 15000));
    for (uint32_t i = 0; i < DEVICES; i++) {
        f.devices[i].moved->is_local = f.devices[i].is_on = true;
        actor_connect_begin(f.devices[i].moved, i % 2, true);
    }
    for (struct device *d = f.devices; d < f.devices + DEVICES; d++)
        if (stage_until(s, actor_is_online, d->moved, 10000, "a clean start"))
            actor_publish(d->moved, d->topic, 1, 1);
    fleet_run(&f, ms_between(s, 0, 15000));
    fleet_close_old(&f);
    fleet_judge(&f);
}

static void presence_after_a_restart(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    world_down(s->world, HOME);
    fleet_move(&f);
    world_up(s->world, HOME, WORLD_SAME_ADDRESS);
    fleet_judge_undisturbed(&f);
}

/* The old connection ends just before the new one begins, or is taken over. */
static void presence_after_a_takeover(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    world_disk_hang(s->world, HOME, 120);
    actor_drop(f.devices[0].at_home);
    stage_run(s, 20);
    fleet_move(&f);
    fleet_judge_undisturbed(&f);
}

/* ---- drains ---- */

/* Drains HOME, which may take ms. Each device moves as soon as it is sent away. */
static void fleet_drain(struct fleet *f, uint64_t ms)
{
    struct stage *s = f->stage;
    uint32_t moved = 0;
    mesh_drain(s->world->nodes[HOME].mesh, 100, 0);
    for (const uint64_t end = world_now_ms(s->world) + ms; moved < DEVICES && world_now_ms(s->world) < end;) {
        stage_turn(s);
        for (struct device *d = f->devices; d < f->devices + DEVICES; d++) {
            if (d->is_on || d->at_home->pipe)
                continue;
            announce(d->moved, moved++ % 2);
            d->is_on = true;
        }
    }
    if (moved < DEVICES)
        stage_fail(s, "the drain has moved only %u devices", moved);
    mesh_drain(s->world->nodes[HOME].mesh, 0, 0);
}

static void presence_after_a_drain_with_a_slow_handover(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    world_hold_raft(s->world, HOME, ms_between(s, 400, 1500));
    replicas_stop(&s->world->nodes[HOME]);
    fleet_drain(&f, 4000);
    fleet_judge_undisturbed(&f);
}

static void a_drain_goes_on_without_a_handover(struct stage *s)
{
    struct fleet f;
    fleet_init(&f, s);
    fleet_drain(&f, 7000);
    fleet_judge_undisturbed(&f);
}

static const struct scenario scenarios[] = {
    {"presence_after_a_short_stall", presence_after_a_short_stall, 3},
    {"presence_after_a_long_stall", presence_after_a_long_stall, 3},
    {"presence_after_a_stall_with_open_sockets", presence_after_a_stall_with_open_sockets, 3},
    {"presence_after_a_short_cut", presence_after_a_short_cut, 3},
    {"presence_after_a_long_cut", presence_after_a_long_cut, 3},
    {"presence_after_a_cut_and_a_restart", presence_after_a_cut_and_a_restart, 3},
    {"presence_of_devices_that_leave_during_a_cut", presence_of_devices_that_leave_during_a_cut, 3},
    {"presence_after_a_restart", presence_after_a_restart, 3},
    {"presence_after_a_takeover", presence_after_a_takeover, 3},
    {"presence_of_devices_that_are_gone_again", presence_of_devices_that_are_gone_again, 3},
    {"presence_after_an_old_connect", presence_after_an_old_connect, 3},
    {"presence_with_half_open_sockets", presence_with_half_open_sockets, 3},
    {"presence_after_a_cut_with_open_sockets", presence_after_a_cut_with_open_sockets, 3},
    {"presence_after_a_clean_start_without_a_leader", presence_after_a_clean_start_without_a_leader, 3},
    {"presence_after_a_drain_with_a_slow_handover", presence_after_a_drain_with_a_slow_handover, 3},
    {"a_drain_goes_on_without_a_handover", a_drain_goes_on_without_a_handover, 3},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
