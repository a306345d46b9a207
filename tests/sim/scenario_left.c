/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/claim_tell.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

/* What a move leaves behind: all that is needed, and for no longer. */

enum { OLD, NEW, THIRD }; /* nodes, in the order in which the client comes to them */
enum { LONG_MS = 100000 };

/* The session has gone on twice, and the third node owes its first home messages. */
static struct actor *owed_at_its_first_home(struct stage *s)
{
    struct actor *pub = publisher_at(s, THIRD),
                 *sub = looked_after_by(s, (uint32_t)world_random(s->world, 3));
    uint32_t next = 0;
    actor_connect(sub, OLD, false);
    actor_subscribe(sub, "t", 1);
    stage_run(s, 500);
    world_cut_link(s->world, OLD, THIRD);
    publish_some(pub, &next, FEW, 1);
    stage_run(s, 6000);
    actor_connect(sub, NEW, false);
    stage_run(s, 1000);
    actor_connect(sub, THIRD, false);
    stage_run(s, 1000);
    return sub;
}

/* Its last home has never heard of the first one. */
static void an_address_ends_with_its_session(struct stage *s)
{
    struct actor *sub = owed_at_its_first_home(s);
    sub->expiry_s = 1;
    actor_connect(sub, THIRD, world_chance(s->world, 50));
    actor_drop(sub);
    stage_run(s, 3000);
    nodes_heal(s);
    stage_run(s, LONG_MS);
    const char *left = world_left_over(s->world);
    if (left || store_count(s->world->nodes[OLD].store, STORE_SESSIONS))
        stage_fail(s, "%s", left ? left : "the address is still there");
}

/* The arbiter knows of no home, because that is down. */
static void an_address_waits_for_a_home_that_is_down(struct stage *s)
{
    struct actor *pub = publisher_at(s, THIRD),
                 *sub = looked_after_by(s, (uint32_t)world_random(s->world, 3));
    uint32_t next = 0;
    actor_connect(sub, OLD, false);
    actor_subscribe(sub, "t", 1);
    node_part(s, THIRD);
    actor_connect(sub, NEW, false);
    stage_run(s, 1000);
    world_down(s->world, NEW);
    publish_some(pub, &next, FEW, 1);
    world_heal(s->world);
    stage_run(s, LONG_MS);
    world_up(s->world, NEW, WORLD_SAME_ADDRESS);
    nodes_heal(s);
    actor_connect(sub, NEW, false);
    actor_expect_acked(sub, pub, 1, true, 15000);
}

/* The third node reaches the new home again. Its arbiter has not known that one meanwhile. */
static void an_address_sends_on_when_a_member_turns(struct stage *s)
{
    struct actor *pub = publisher_at(s, THIRD), *sub = looked_after_by(s, THIRD);
    uint32_t next = 0;
    actor_connect(sub, OLD, false);
    actor_subscribe(sub, "t", 1);
    world_cut_link(s->world, NEW, THIRD);
    stage_run(s, 2000);
    actor_connect(sub, NEW, false);
    stage_run(s, 2000);
    publish_some(pub, &next, FEW, 1);
    stage_run(s, 500 + world_random(s->world, 3000));
    world_heal(s->world);
    stage_whole(s);
    actor_expect_all(sub, next, 500);
}

/* The claim of a CONNECT is slow, and its client has gone on to another node when it is heard. */
static void a_connect_that_was_given_up_ends_no_connection(struct stage *s)
{
    struct actor *c = looked_after_by(s, (uint32_t)world_random(s->world, 3));
    actor_connect(c, THIRD, false);
    actor_drop(c);
    s->world->slow_ms[OLD][NEW] = s->world->slow_ms[OLD][THIRD] = 350;
    actor_connect_begin(c, OLD, false);
    stage_run(s, 80);
    actor_connect(c, NEW, false);
    stage_run(s, 3000);
    if (!c->is_online)
        stage_fail(s, "the only connection was ended");
}

/* A publisher has not read its PUBREC. The power fails when its new home has stored the first piece of its
 * session, and it sends the message again there. */
static void ids_of_qos_2_come_with_the_first_piece(struct stage *s)
{
    struct actor *sub = subscriber_at(s, THIRD, 2), *pub = publisher_at(s, OLD);
    uint32_t next = 0;
    actor_subscribe(pub, "for-pub", 1);
    pub->is_deaf = true;
    publish_all(sub, "for-pub", &next, 50, 1); /* so that there is more than one piece */
    actor_publish(pub, "t", 0, 2);
    for (uint64_t end = world_now_ms(s->world) + 500; world_now_ms(s->world) < end;)
        world_step(s->world);
    s->world->slow_ms[OLD][NEW] = 100;
    actor_connect_begin(pub, NEW, false);
    for (unsigned i = 0; i < 1000 && !world_has_session(s->world, NEW, pub->id); i++)
        stage_turn(s);
    stage_run(s, 60);
    s->world->slow_ms[OLD][NEW] = 0;
    world_crash(s->world, NEW, s->world->nodes[NEW].shards);
    nodes_heal(s);
    actor_connect(pub, NEW, false);
    pub->next_id--;
    actor_publish(pub, "t", 0, 2);
    stage_run(s, 1000);
    actor_expect_acked(sub, pub, 2, true, 5000);
}

/* The publisher's node sends to the new home, and keeps the same for the old one, long after the move. */
static void a_long_cut_from_the_old_home_doubles_nothing(struct stage *s)
{
    struct actor *sub = looked_after_by(s, THIRD), *pub = publisher_at(s, THIRD);
    uint32_t next = 0;
    stage_run(s, 5000);
    actor_connect(sub, OLD, false);
    actor_subscribe(sub, "t", 1);
    stage_run(s, 500);
    actor_drop(sub);
    world_cut_link(s->world, OLD, THIRD);
    actor_connect(sub, NEW, false);
    publish_every(500, pub, &next, 1, 20000);
    nodes_heal(s);
    actor_expect_all(sub, next, 5000);
}

/* The client has had the messages at the new home. That has kept them for the third node, where the client
 * goes on with a new session. The first address comes there before they do. */
static void an_address_makes_a_new_session_no_older(struct stage *s)
{
    struct actor *sub = looked_after_by(s, OLD), *pub = publisher_at(s, NEW), *other = actor_new(s, "other");
    uint32_t next = 0, own = FEW;
    actor_connect(other, THIRD, false);
    actor_subscribe(other, "t", 2);
    actor_connect(sub, OLD, false);
    actor_subscribe(sub, "t", 2);
    world_cut_link(s->world, NEW, THIRD);
    stage_run(s, 2000);
    actor_connect(sub, NEW, false);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 2000);
    actor_connect(sub, THIRD, false);
    actor_subscribe(sub, "t", 2);
    publish_some(other, &own, 1, 2); /* the address catches it */
    stage_run(s, 10000);
    world_heal(s->world);
    world_crash(s->world, NEW, s->world->nodes[NEW].shards);
    nodes_heal(s);
    actor_expect_acked(sub, pub, 2, false, 5000);
}

/* The old home ends before it hears that the session has arrived, and the third node knows the old home only.
 * That stays away for longer than a session waits. */
static struct actor *move_from_a_node_that_ends(struct stage *s, struct actor *pub)
{
    struct actor *sub = looked_after_by(s, (uint32_t)world_random(s->world, 2));
    uint32_t next = 0;
    sub->expiry_s = 5;
    actor_connect(sub, OLD, false);
    actor_subscribe(sub, "t", 1);
    if (world_chance(s->world, 50))
        actor_drop(sub);
    stage_run(s, 500);
    s->world->slow_ms[NEW][OLD] = 200; /* the claim is in time, the word that it is stored is not */
    s->world->slow_ms[NEW][THIRD] = 1000;
    actor_connect(sub, NEW, false);
    if (!sub->session_present)
        stage_fail(s, "the session has not moved");
    if (world_chance(s->world, 50))
        world_stop(s->world, OLD);
    else
        world_down(s->world, OLD);
    publish_some(pub, &next, FEW, 1);
    stage_run(s, 100);
    s->world->slow_ms[NEW][OLD] = s->world->slow_ms[NEW][THIRD] = 0;
    stage_run(s, 20000);
    return sub;
}

static void what_is_left_does_not_expire_while_its_node_is_down(struct stage *s)
{
    struct actor *pub = publisher_at(s, THIRD), *sub = move_from_a_node_that_ends(s, pub);
    world_up(s->world, OLD, WORLD_SAME_ADDRESS);
    nodes_heal(s);
    actor_expect_all(sub, FEW, 5000);
}

/* By its own count the copy is younger than the clean start. */
static void what_is_left_is_nothing_to_a_clean_start(struct stage *s)
{
    struct actor *sub = move_from_a_node_that_ends(s, publisher_at(s, THIRD));
    const uint32_t node = NEW + (uint32_t)world_random(s->world, 2);
    sub->expiry_s = 0;
    actor_connect(sub, node, true);
    actor_drop(sub);
    stage_run(s, 1000);
    world_up(s->world, OLD, WORLD_SAME_ADDRESS);
    nodes_heal(s);
    actor_connect(sub, node, false);
    actor_expect_all(sub, 0, 2000);
}

/* The arbiter is back while the others are asked. The holder has begun to hand the session over, and so does
 * not name it to the arbiter. */
static void found_when_the_arbiter_is_back_in_a_move(struct stage *s)
{
    struct actor *sub = looked_after_by(s, THIRD);
    actor_connect(sub, OLD, false);
    actor_drop(sub);
    world_down(s->world, THIRD);
    stage_run(s, 50);
    s->world->slow_ms[OLD][NEW] = 350;
    actor_connect_begin(sub, NEW, false);
    stage_run(s, 40);
    s->world->slow_ms[OLD][NEW] = 0;
    world_up(s->world, THIRD, WORLD_SAME_ADDRESS);
    stage_run(s, 3000);
    if (!sub->session_present)
        stage_fail(s, "the session was not found");
}

/* A clean start ends a session that has just come for the same claim. The node says both in one turn. */
static void found_when_a_session_ends_and_begins_at_once(struct stage *s)
{
    struct actor *sub = looked_after_by(s, THIRD);
    stage_run(s, 5000);
    actor_connect(sub, OLD, false);
    actor_drop(sub);
    stage_run(s, 500);
    claim_tell_unheld(world_session(s->world, OLD, sub->id));
    claim_tell_again(world_session(s->world, OLD, sub->id));
    stage_run(s, 500);
    actor_connect(sub, NEW, false);
    if (!sub->session_present)
        stage_fail(s, "the session was not found");
}

static const struct scenario scenarios[] = {
    {"found_when_a_session_ends_and_begins_at_once", found_when_a_session_ends_and_begins_at_once},
    {"an_address_ends_with_its_session", an_address_ends_with_its_session},
    {"an_address_waits_for_a_home_that_is_down", an_address_waits_for_a_home_that_is_down},
    {"an_address_sends_on_when_a_member_turns", an_address_sends_on_when_a_member_turns},
    {"a_connect_that_was_given_up_ends_no_connection", a_connect_that_was_given_up_ends_no_connection},
    {"ids_of_qos_2_come_with_the_first_piece", ids_of_qos_2_come_with_the_first_piece},
    {"a_long_cut_from_the_old_home_doubles_nothing", a_long_cut_from_the_old_home_doubles_nothing},
    {"an_address_makes_a_new_session_no_older", an_address_makes_a_new_session_no_older},
    {"what_is_left_does_not_expire_while_its_node_is_down",
     what_is_left_does_not_expire_while_its_node_is_down},
    {"what_is_left_is_nothing_to_a_clean_start", what_is_left_is_nothing_to_a_clean_start},
    {"found_when_the_arbiter_is_back_in_a_move", found_when_the_arbiter_is_back_in_a_move},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
