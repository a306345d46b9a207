/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>
#include <stdlib.h>

/* What a node that has died knows of its sessions when it is back: how long they have been alone, and whose
 * they are. */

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

/* Two sessions are merged while their client is connected, the node is killed, the client goes elsewhere: the
 * node that comes back has no claim to it. */
static void the_only_connection_stays(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub");
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "a", 1);
    world_down(s->world, 1);
    stage_run(s, 1000);
    actor_connect(sub, 0, false); /* a new session, if nobody has the old one */
    actor_subscribe(sub, "b", 1);
    world_up(s->world, 1, WORLD_SAME_ADDRESS); /* both are merged while the client is connected */
    stage_whole(s);
    stage_run(s, 15000);
    if (!sub->pipe)
        actor_connect(sub, 0, false);
    world_down(s->world, 0);
    stage_run(s, 500);
    actor_connect(sub, 2, false);
    stage_run(s, 3000);
    world_up(s->world, 0, WORLD_SAME_ADDRESS);
    for (unsigned i = 0; i < 200; i++) {
        stage_run(s, 100);
        if (!sub->pipe) {
            stage_fail(s, "the only connection of a client was ended %u ms after a node came back", i * 100);
            return;
        }
    }
}

/* Power is back, and the client is quicker than the node that has its session. */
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
    if (stage_until(s, actor_is_online, sub, 2000, "CONNACK") && !sub->session_present)
        stage_fail(s, "the client was told of a new session before the nodes had met");
}

/* A node starts for the first time in a cluster that has clients, or has a store of a version that did not
 * note who the others are. */
static void clients_come_before_a_new_node_has_met_others(struct stage *s)
{
    struct world_node *n = &s->world->nodes[2];
    struct actor *sub = actor_new(s, "sub"), *pub = actor_new(s, "pub"), *c = actor_new(s, "c");
    uint32_t next = 0;
    actor_connect(sub, 0, false);
    actor_subscribe(sub, "t", 1);
    actor_connect(c, 1, false);
    stage_run(s, 500);
    actor_drop(c);
    world_down(s->world, 2);
    store_close(n->store);
    n->store = store_new_mem();
    stage_run(s, 1000);
    world_up(s->world, 2, WORLD_SAME_ADDRESS);
    actor_connect_begin(c, 2, false);
    actor_connect(pub, 2, false);
    publish_some(pub, &next, FEW, 1);
    if (stage_until(s, actor_is_online, c, 2000, "CONNACK") && !c->session_present)
        stage_fail(s, "the client was told of a new session before the node had met the others");
    actor_expect_acked(sub, pub, 1, true, 15000);
}

static bool has_answer(void *actor)
{
    const struct actor *a = actor;
    return a->is_online || !a->pipe;
}

/* The disk is full: the node cannot forget a session that is over, and refuses its client. What the client
 * finds elsewhere is new to it: it has to subscribe. */
static void a_refused_client_is_told_of_a_new_session(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub");
    sub->expiry_s = 1;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 1);
    stage_run(s, 500);
    actor_drop(sub);
    stage_run(s, 100);
    world_disk_full(s->world, 1, true);
    stage_run(s, 3000);
    actor_connect_begin(sub, 1, false);
    stage_until(s, has_answer, sub, 3000, "the client has an answer");
    if (sub->is_online)
        return;
    actor_connect(sub, 2, false);
    if (sub->session_present)
        stage_fail(s, "the client was told of a session that it had never heard of");
}

/* Likewise, while the node with its session cannot be reached. That is back when the client tries again. */
static void a_refused_client_finds_its_session(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 0, 1), *other = actor_new(s, "other");
    actor_drop(sub);
    node_part(s, 0);
    world_disk_full(s->world, 1, true);
    for (unsigned i = 0; i < 20; i++, stage_run(s, 100)) { /* a commit of each shard fails */
        snprintf(other->id, sizeof other->id, "other%u", i);
        actor_connect_begin(other, 1, false);
    }
    stage_run(s, 500);
    actor_connect_begin(sub, 1, false);
    stage_until(s, has_answer, sub, 3000, "the client has an answer");
    if (sub->is_online)
        stage_fail(s, "the client was not refused");
    world_disk_full(s->world, 1, false);
    world_heal(s->world);
    stage_whole(s);
    stage_run(s, world_chance(s->world, 50) ? 0 : 3000);
    actor_connect(sub, (uint32_t)world_random(s->world, 3), false);
    if (!sub->session_present)
        stage_fail(s, "a new session, while the old one is there");
}

/* The disk of the node that a client comes to is full, and its session is on another one. */
static void a_full_disk_lets_no_client_wait(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(sub, 0, false);
    actor_subscribe(sub, "t", 1);
    actor_drop(sub);
    actor_connect(pub, 2, false);
    publish_all(pub, "t", &next, FEW, 1);
    world_disk_full(s->world, 1, true);
    actor_connect_begin(sub, 1, false);
    stage_until(s, has_answer, sub, 2000, "an answer to CONNECT");
    stage_run(s, 5000);
    world_disk_full(s->world, 1, false);
    if (!sub->pipe)
        actor_connect(sub, 1, false);
    publish_all(pub, "t", &next, 2 * FEW, 1);
    actor_expect_acked(sub, pub, 1, true, 5000);
}

static bool has_been_told(void *pub)
{
    const struct actor *a = pub;
    return a->acked_n + a->refused_n > 0;
}

/* What a publisher at that node sends waits for a session that cannot be stored there, and its old node goes
 * on sending what comes from elsewhere. */
static void a_full_disk_lets_no_publisher_wait(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = actor_new(s, "pub"), *here = actor_new(s, "here");
    uint32_t next = 0, own = 0;
    actor_connect(sub, 0, false);
    actor_subscribe(sub, "t", 2);
    actor_connect(pub, 2, false);
    actor_connect(here, 1, false);
    actor_drop(sub);
    world_disk_full(s->world, 1, true);
    actor_connect_begin(sub, 1, false);
    publish_every(100, pub, &next, 1, 300);
    publish_some(here, &own, 1, 1 + (unsigned)world_random(s->world, 2));
    publish_every(100, pub, &next, 1, 3000);
    if (!has_been_told(here))
        stage_fail(s, "a publisher has had no answer for 3 s");
    world_disk_full(s->world, 1, false);
    publish_every(100, pub, &next, 1, 5000);
    if (!sub->pipe)
        actor_connect(sub, 1, false);
    actor_expect_acked(sub, pub, 1, true, 10000);
}

/* A client leaves a node whose disk has only just got room again: what it had sent there with QoS 2 is
 * settled first, and the store does not try again at once. */
static void found_when_a_disk_has_room_again(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 2);
    actor_connect(pub, 1, false);
    publish_every(100, pub, &next, 2, 500);
    world_disk_full(s->world, 1, true);
    publish_every(100, pub, &next, 2, 1000 + world_random(s->world, 1000));
    world_disk_full(s->world, 1, false);
    publish_some(pub, &next, 1, 2);
    stage_run(s, 10);
    actor_connect(pub, 0, false);
    if (!pub->session_present)
        stage_fail(s, "the session did not come along");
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
    world_clock_jump(s->world, 1, 3600 * 1000);
    stage_run(s, 9000);
    expect_kept(s, sub, 1);
}

/* Nothing could be stored since, and then the node dies. */
static void clock_is_set_while_the_disk_is_full(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub");
    sub->expiry_s = 120;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 1);
    actor_drop(sub);
    stage_run(s, 2000);
    world_disk_full(s->world, 1, true);
    world_clock_jump(s->world, 1, 3600 * 1000);
    stage_run(s, 2000);
    world_crash(s->world, 1, s->world->nodes[1].shards);
    world_disk_full(s->world, 1, false);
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
    world_clock_jump(s->world, 1, -3600 * 1000);
    stage_run(s, SHORT_S * 3000);
    if (world_has_session(s->world, 1, "sub"))
        stage_fail(s, "a clock was set back, and a session of %u s is still there", (unsigned)SHORT_S);
}

/* What a node owes to another one is as old as it was, though its machine is started with another clock. */
static void owed_by_a_clock_set_ahead(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 2);
    actor_connect(pub, 0, false);
    stage_run(s, 500);
    world_cut_link(s->world, 0, 1);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 2000);
    world_heal(s->world);
    start_with_clock(s, 0, 60 * 1000);
    actor_expect_acked(sub, pub, 2, true, 15000);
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
    struct actor *pub = actor_new(s, "pub");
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

static void cut_off(struct stage *s, uint32_t node)
{
    for (uint32_t i = 0; i < world_nodes(s->world); i++)
        if (i != node)
            world_cut_link(s->world, node, i);
}

static void the_last_one_is_retained_by_a_clock_set_ahead(struct stage *s)
{
    cut_off(s, 1);
    world_clock_jump(s->world, 1, 7200 * 1000);
    stage_run(s, 1000);
    the_last_one_is_retained(s, 1, 2);
}
/* A node knows how far the clock of another one is ahead, and starts again where it cannot hear of it. */
static void the_last_one_is_retained_after_a_restart(struct stage *s)
{
    start_with_clock(s, 2, 7200 * 1000);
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

/* ---- the newer connection ----------------------------------------------------------------------------- */

/* One client id on both sides of a cut, a tenth of a second apart. */
static void newer_on(struct stage *s, uint32_t older, uint32_t newer, bool clean)
{
    struct actor *two[2] = {actor_new(s, "same"), actor_new(s, "same")};
    if (!clean) {
        actor_connect(two[0], older, false); /* else there would be nothing to be found on one side */
        actor_subscribe(two[0], "t", 1);
    }
    node_part(s, 2);
    actor_connect(two[0], older, clean);
    stage_run(s, 100);
    actor_connect(two[1], newer, clean);
    stage_run(s, 2000);
    nodes_heal(s);
    if (two[0]->pipe || !two[1]->pipe)
        stage_fail(s, "of two connections the %s stays", two[0]->pipe ? "older one" : "newer one does not");
}

static void the_newer_connection_stays(struct stage *s)
{
    newer_on(s, 2, 0, false);
}
static void the_newer_one_of_the_smaller_side_stays(struct stage *s)
{
    newer_on(s, 1, 2, false);
}
static void the_newer_one_of_two_clean_ones_stays(struct stage *s)
{
    newer_on(s, 2, 1, true);
}
static void the_newer_one_stays_by_a_slow_clock(struct stage *s)
{
    start_with_clock(s, 2, 60 * 1000);
    newer_on(s, 2, 0, false);
}
static void the_newer_one_stays_by_a_fast_clock(struct stage *s)
{
    start_with_clock(s, 2, -60 * 1000);
    newer_on(s, 0, 2, false);
}

/* The clock of a node is set back by a minute, and the node begins anew while it is cut off. Then the client
 * goes there from another one. */
static void the_newer_one_stays_after_a_start_alone(struct stage *s)
{
    struct actor *two[2] = {actor_new(s, "same"), actor_new(s, "same")};
    actor_connect(two[0], 0, false);
    actor_subscribe(two[0], "t", 1);
    world_clock_jump(s->world, 2, -60 * 1000);
    stage_run(s, 2000);
    world_cut_link(s->world, 2, 0);
    world_cut_link(s->world, 2, 1);
    world_down(s->world, 2);
    world_up(s->world, 2, WORLD_SAME_ADDRESS);
    stage_run(s, 4000);
    actor_connect(two[1], 2, false);
    stage_run(s, 1000);
    nodes_heal(s);
    if (two[0]->pipe || !two[1]->pipe)
        stage_fail(s, "of two connections the %s stays", two[0]->pipe ? "older one" : "newer one does not");
}

static const struct scenario scenarios[] = {
    {"connected_longer_than_its_expiry", connected_longer_than_its_expiry},
    {"the_only_connection_stays", the_only_connection_stays},
    {"its_client_comes_before_the_nodes_have_met", its_client_comes_before_the_nodes_have_met},
    {"clients_come_before_a_new_node_has_met_others", clients_come_before_a_new_node_has_met_others},
    {"a_refused_client_is_told_of_a_new_session", a_refused_client_is_told_of_a_new_session},
    {"a_refused_client_finds_its_session", a_refused_client_finds_its_session},
    {"a_full_disk_lets_no_client_wait", a_full_disk_lets_no_client_wait},
    {"a_full_disk_lets_no_publisher_wait", a_full_disk_lets_no_publisher_wait},
    {"found_when_a_disk_has_room_again", found_when_a_disk_has_room_again},
    {"clock_is_set_ahead", clock_is_set_ahead},
    {"clock_is_set_back", clock_is_set_back},
    {"clock_is_set_while_the_disk_is_full", clock_is_set_while_the_disk_is_full},
    {"clocks_differ", clocks_differ},
    {"owed_by_a_clock_set_ahead", owed_by_a_clock_set_ahead},
    {"the_last_one_is_retained_by_a_clock_set_ahead", the_last_one_is_retained_by_a_clock_set_ahead},
    {"the_last_one_is_retained_after_a_restart", the_last_one_is_retained_after_a_restart},
    {"the_last_one_is_retained_by_a_clock_that_began_ahead",
     the_last_one_is_retained_by_a_clock_that_began_ahead},
    {"the_newer_connection_stays", the_newer_connection_stays},
    {"the_newer_one_of_the_smaller_side_stays", the_newer_one_of_the_smaller_side_stays},
    {"the_newer_one_of_two_clean_ones_stays", the_newer_one_of_two_clean_ones_stays},
    {"the_newer_one_stays_by_a_slow_clock", the_newer_one_stays_by_a_slow_clock},
    {"the_newer_one_stays_by_a_fast_clock", the_newer_one_stays_by_a_fast_clock},
    {"the_newer_one_stays_after_a_start_alone", the_newer_one_stays_after_a_start_alone},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
