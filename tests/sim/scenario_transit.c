/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/parcel_i.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

/* Messages that are on their way while their receiver moves to another node, or their publisher: each comes,
 * QoS 2 once, and in order. Where something goes wrong on the way, too. */

/* ---- links that are cut while a session moves ------------------------------------------------------- */

/* The publisher has lost the node that the session leaves. */
static void cut_from_the_old_home(struct stage *s, unsigned qos)
{
    struct actor *sub = subscriber_at(s, 2, qos), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    stage_run(s, 500);
    world_cut_link(s->world, 0, 2);
    publish_some(pub, &next, FEW, qos);
    stage_run(s, 2000);
    actor_connect(sub, 1, false);
    stage_run(s, 500);
    world_heal(s->world);
    stage_whole(s);
    actor_expect_acked(sub, pub, qos, false, 15000);
}

/* The publisher has lost the node that the session goes to. */
static void cut_from_the_new_home(struct stage *s, unsigned qos)
{
    struct actor *sub = subscriber_at(s, 1, qos), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    stage_run(s, 500);
    world_cut_link(s->world, 0, 2);
    stage_run(s, 2000);
    actor_connect(sub, 2, false);
    publish_some(pub, &next, FEW, qos);
    stage_run(s, 1000);
    publish_some(pub, &next, FEW, qos);
    stage_run(s, 1000);
    world_heal(s->world);
    stage_whole(s);
    actor_expect_acked(sub, pub, qos, false, 15000);
}

/* What went by the old home, which reaches both, is older than what comes directly when the link is back. */
static void order_when_the_new_home_is_reached_again(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 1, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    stage_run(s, 500);
    world_cut_link(s->world, 0, 2);
    publish_every(100, pub, &next, 2, 2000);
    actor_connect(sub, 2, false);
    publish_every(100, pub, &next, 2, 500 + world_random(s->world, 1500));
    world_heal(s->world);
    for (unsigned i = 0; i < 200; i++, stage_run(s, 10))
        publish_on(pub, "t", &next, next + 1, 2);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* It stood still, and is owed messages of the client's topic for somebody else. The client comes to it while
 * it meets the others again. */
static void order_when_the_new_home_was_dead(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 0, 1), *other = actor_new(s, "other"), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    actor_connect(other, 2, false);
    actor_subscribe(other, "t", 1);
    stage_run(s, 500);
    actor_drop(sub);
    publish_every(100, pub, &next, 1, 500);
    world_stall(s->world, 2, 30000);
    publish_every(100, pub, &next, 1, 29900);
    world_cut_link(s->world, 0, 2);
    publish_every(100, pub, &next, 1, 450);
    actor_connect_begin(sub, 2, false);
    publish_every(100, pub, &next, 1, 50 + world_random(s->world, 300));
    world_heal_link(s->world, 0, 2);
    publish_every(100, pub, &next, 1, 3000);
    stage_until(s, actor_is_online, sub, 5000, "an answer to CONNECT");
    stage_whole(s);
    actor_expect_acked(sub, pub, 1, true, 15000);
    actor_expect_acked(other, pub, 1, true, 15000);
}

static void cut_from_the_old_home_qos_1(struct stage *s)
{
    cut_from_the_old_home(s, 1);
}
static void cut_from_the_old_home_qos_2(struct stage *s)
{
    cut_from_the_old_home(s, 2);
}
static void cut_from_the_new_home_qos_1(struct stage *s)
{
    cut_from_the_new_home(s, 1);
}
static void cut_from_the_new_home_qos_2(struct stage *s)
{
    cut_from_the_new_home(s, 2);
}

/* It hears the old home, which does not hear it. */
static void cut_one_way_from_the_old_home(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 2, 1), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    stage_run(s, 500);
    world_cut(s->world, 0, 2);
    publish_some(pub, &next, FEW, 1);
    stage_run(s, world_random(s->world, 500));
    actor_connect(sub, 1, false);
    stage_run(s, 8000);
    world_heal(s->world);
    stage_whole(s);
    actor_expect_acked(sub, pub, 1, false, 15000);
}

/* sub, at node 1, receives what waits at node 0 for somebody else at node 2. */
static void receive_what_waits(struct stage *s, struct actor *sub, struct actor *other, struct actor *pub)
{
    uint32_t next = 0;
    actor_connect(sub, 1, false);
    actor_subscribe(sub, "t", 2);
    actor_connect(other, 2, false);
    actor_subscribe(other, "t", 2);
    stage_run(s, 500);
    world_cut_link(s->world, 0, 2);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 2000);
}

/* The client goes to the node of the other one then. */
static void received_before_the_move(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *other = actor_new(s, "other"), *pub = publisher_at(s, 0);
    receive_what_waits(s, sub, other, pub);
    actor_connect(sub, 2, false);
    stage_run(s, 300);
    world_heal(s->world);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
    actor_expect_acked(other, pub, 2, true, 15000);
}

/* The same, and the node where the client has received it dies: it still knows what that was. */
static void received_before_a_death(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *other = actor_new(s, "other"), *pub = publisher_at(s, 0);
    receive_what_waits(s, sub, other, pub);
    world_down(s->world, 1);
    stage_run(s, 500);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    stage_run(s, 1000);
    actor_connect(sub, 2, false);
    stage_run(s, 300);
    world_heal(s->world);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* The client goes on from node 0 to 1 while its oldest session is on node 2, which is down and gets all that
 * later. While 1 is down, the oldest one brings nothing that the client had there. */
static void an_old_copy_while_the_newest_is_away(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 2, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    stage_run(s, 500);
    world_down(s->world, 2);
    stage_run(s, 500);
    actor_connect(sub, 0, false);
    actor_subscribe(sub, "t", 2);
    publish_every(100, pub, &next, 2, 1000);
    actor_connect(sub, 1, false);
    publish_every(100, pub, &next, 2, world_random(s->world, 1000));
    stage_run(s, 500);
    world_down(s->world, 1);
    world_up(s->world, 2, WORLD_SAME_ADDRESS);
    stage_run(s, 1000);
    actor_connect(sub, 0, false);
    stage_run(s, 1000);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

/* ---- a full disk ------------------------------------------------------------------------------------ */

static void full_disk_in_a_move(struct stage *s, uint32_t full)
{
    struct actor *sub = subscriber_at(s, 1, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    publish_every(100, pub, &next, 2, 1000);
    world_disk_full(s->world, full, true);
    publish_every(100, pub, &next, 2, world_random(s->world, 1000));
    actor_connect_begin(sub, 2, false);
    publish_every(100, pub, &next, 2, 2000);
    world_disk_full(s->world, full, false);
    publish_every(100, pub, &next, 2, 1000);
    if (!sub->is_online)
        actor_connect(sub, 2, false);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

static void full_disk_of_the_publishers_node(struct stage *s)
{
    full_disk_in_a_move(s, 0);
}
static void full_disk_of_the_old_home(struct stage *s)
{
    full_disk_in_a_move(s, 1);
}
static void full_disk_of_the_new_home(struct stage *s)
{
    full_disk_in_a_move(s, 2);
}

/* The first node cannot store what the second one has for it. That is nothing to a session which goes from
 * there to the third one, and back. */
static void full_disk_of_another_node(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 1, 2), *pub = publisher_at(s, 1), *other = actor_new(s, "other");
    uint32_t next = 0;
    actor_connect(other, 0, false);
    actor_subscribe(other, "t", 2);
    publish_every(100, pub, &next, 2, 500);
    world_disk_full(s->world, 0, true);
    publish_every(100, pub, &next, 2, 500);
    for (uint32_t i = 0; i < 4; i++) {
        actor_connect_begin(sub, i % 2 ? 1 : 2, false);
        stage_until(s, actor_is_online, sub, 1000, "the client has its CONNACK");
        publish_every(100, pub, &next, 2, 300);
    }
    world_disk_full(s->world, 0, false);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* The client goes on to a third node before the first one can write what it is to send to the second one. */
static void full_disk_of_the_home_before_last(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 1, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    publish_every(100, pub, &next, 2, 500);
    world_disk_full(s->world, 1, true);
    publish_every(100, pub, &next, 2, 500);
    actor_connect(sub, 2, false);
    publish_every(100, pub, &next, 2, world_random(s->world, 500));
    actor_connect(sub, 0, false);
    publish_every(100, pub, &next, 2, world_random(s->world, 1000));
    world_disk_full(s->world, 1, false);
    actor_expect_acked(sub, pub, 2, false, 5000);
}

/* ---- clients that move again ------------------------------------------------------------------------ */

/* There and back within a second, while messages come from a third node and from both others. */
static void there_and_back(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 1, 2), *pub = publisher_at(s, (uint32_t)world_random(s->world, 3));
    uint32_t next = 0;
    for (unsigned i = 0; i < 12; i++) {
        publish_every(100, pub, &next, 2, world_random(s->world, 400));
        publish_some(pub, &next, 1, 2);
        actor_connect(sub, i % 2 ? 1 : 2, false);
        if (!sub->session_present)
            stage_fail(s, "the session did not come along");
    }
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* The same when a third node has just died, which may have looked after the client's id. */
static void there_and_back_after_a_death(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 1, 2), *pub = publisher_at(s, 1);
    uint32_t next = 0;
    publish_every(100, pub, &next, 2, 500);
    world_down(s->world, 0);
    for (unsigned i = 0; i < 4; i++) {
        publish_every(100, pub, &next, 2, world_random(s->world, 500));
        actor_connect(sub, i % 2 ? 1 : 2, false);
        if (!sub->session_present)
            stage_fail(s, "the session did not come along");
    }
    publish_every(100, pub, &next, 2, 2000);
    world_up(s->world, 0, WORLD_SAME_ADDRESS);
    publish_every(100, pub, &next, 2, 1000);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* It goes on at another node, before those that it cannot reach have what it had sent. */
static void a_publisher_moves(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 2, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    publish_every(100, pub, &next, 2, 300);
    for (unsigned i = 1; i < 8; i++) {
        publish_some(pub, &next, 3, 2);
        stage_run(s, 20 + world_random(s->world, 50));
        while (pub->acked_n < next)
            stage_turn(s);
        actor_connect(pub, i % 2, false);
    }
    publish_every(100, pub, &next, 2, 300);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* ---- nodes that die in the middle of a move --------------------------------------------------------- */

static void a_home_dies_in_the_move(struct stage *s, uint32_t which)
{
    struct actor *sub = subscriber_at(s, 1, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    publish_every(100, pub, &next, 2, 500);
    stage_run(s, 500); /* nothing is in flight, which nobody could tell from what the client has had */
    actor_drop(sub);
    publish_every(100, pub, &next, 2, 500);
    actor_connect_begin(sub, 2, false);
    stage_run(s, 1 + world_random(s->world, 150));
    world_down(s->world, which);
    publish_every(100, pub, &next, 2, 1000 + world_random(s->world, 20000));
    world_up(s->world, which, WORLD_SAME_ADDRESS);
    publish_every(100, pub, &next, 2, 500);
    stage_whole(s);
    stage_run(s, 5000);
    if (!sub->is_online)
        actor_connect(sub, 2, false);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

static void the_old_home_dies_in_the_move(struct stage *s)
{
    a_home_dies_in_the_move(s, 1);
}
static void the_new_home_dies_in_the_move(struct stage *s)
{
    a_home_dies_in_the_move(s, 2);
}

/* Nodes are restarted one after the other, and the client goes back to where it was: what has come for the
 * old place meanwhile it has received elsewhere. */
static void back_after_a_rolling_restart(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 1, 2), *pub = publisher_at(s, 2);
    uint32_t next = 0;
    world_down(s->world, 0);
    publish_every(100, pub, &next, 2, 500);
    actor_connect(sub, 2, false);
    publish_every(100, pub, &next, 2, 500);
    world_down(s->world, 1);
    world_up(s->world, 0, WORLD_SAME_ADDRESS);
    publish_every(100, pub, &next, 2, 2000);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    publish_every(100, pub, &next, 2, world_random(s->world, 1000));
    actor_connect(sub, 1, false);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

static bool is_sent_on(void *stage)
{
    const struct session *s = world_session(((struct stage *)stage)->world, 2, "sub");
    return s && s->parcel && s->parcel->is_address && s->parcel->out.step == LEAVE_ENDED && s->q &&
           sendq_low(s->q) < s->q->next;
}

/* What was kept for the old home goes by there to the new one, which dies before it has stored it, and the
 * client comes back to the old home. */
static void sent_on_to_a_node_that_dies(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 2, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    stage_run(s, 500);
    world_cut_link(s->world, 0, 2);
    publish_every(100, pub, &next, 2, 2000);
    actor_connect(sub, 1, false);
    stage_run(s, 6000);
    actor_drop(sub);
    world_heal(s->world);
    stage_until(s, is_sent_on, s, 20000, "the old home sends on what it gets");
    stage_run(s, world_random(s->world, 30));
    world_down(s->world, 1);
    actor_connect(sub, 2, false);
    actor_subscribe(sub, "t", 2);
    publish_every(100, pub, &next, 2, 1000);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    stage_whole(s);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

/* What waits at the old home is offered less and less often while the new one cannot be reached from there,
 * and at once when that has started again. */
static void waits_for_a_node_that_is_long_away(struct stage *s)
{
    struct actor *sub = subscriber_at(s, 2, 2), *pub = publisher_at(s, 0);
    uint32_t next = 0;
    stage_run(s, 500);
    world_cut_link(s->world, 0, 2);
    publish_every(100, pub, &next, 2, 2000);
    actor_connect(sub, 1, false);
    stage_run(s, 1000);
    world_cut_link(s->world, 1, 2);
    world_heal_link(s->world, 0, 2);
    stage_run(s, 40000 + world_random(s->world, 20000));
    world_heal(s->world);
    world_down(s->world, 1);
    stage_run(s, 300);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    stage_whole(s);
    actor_connect(sub, 1, false);
    actor_expect_acked(sub, pub, 2, false, 1000);
}

static const struct scenario scenarios[] = {
    {"order_when_the_new_home_was_dead", order_when_the_new_home_was_dead},
    {"cut_from_the_old_home_qos_1", cut_from_the_old_home_qos_1},
    {"cut_from_the_old_home_qos_2", cut_from_the_old_home_qos_2},
    {"cut_from_the_new_home_qos_1", cut_from_the_new_home_qos_1},
    {"cut_from_the_new_home_qos_2", cut_from_the_new_home_qos_2},
    {"order_when_the_new_home_is_reached_again", order_when_the_new_home_is_reached_again},
    {"cut_one_way_from_the_old_home", cut_one_way_from_the_old_home},
    {"received_before_the_move", received_before_the_move},
    {"received_before_a_death", received_before_a_death},
    {"an_old_copy_while_the_newest_is_away", an_old_copy_while_the_newest_is_away},
    {"full_disk_of_the_publishers_node", full_disk_of_the_publishers_node},
    {"full_disk_of_the_old_home", full_disk_of_the_old_home},
    {"full_disk_of_the_new_home", full_disk_of_the_new_home},
    {"full_disk_of_another_node", full_disk_of_another_node},
    {"full_disk_of_the_home_before_last", full_disk_of_the_home_before_last},
    {"there_and_back", there_and_back},
    {"there_and_back_after_a_death", there_and_back_after_a_death},
    {"a_publisher_moves", a_publisher_moves},
    {"the_old_home_dies_in_the_move", the_old_home_dies_in_the_move},
    {"the_new_home_dies_in_the_move", the_new_home_dies_in_the_move},
    {"back_after_a_rolling_restart", back_after_a_rolling_restart},
    {"sent_on_to_a_node_that_dies", sent_on_to_a_node_that_dies},
    {"waits_for_a_node_that_is_long_away", waits_for_a_node_that_is_long_away},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
