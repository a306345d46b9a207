/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

/* A second fault, or a client, in the short time in which nodes mend what a first one has done. */

enum { OLD, NEW, THIRD }; /* nodes: a client's old home, its new one, and the other one */

static struct actor *subscribed(struct actor *c, uint32_t node, unsigned qos)
{
    actor_connect(c, node, false);
    actor_subscribe(c, "t", qos);
    stage_run(c->stage, 500);
    return c;
}

/* ---- what is owed to the old home ----------------------------------------------------------------- */

/* It waits for what a node owes it, and has room for that when the link to this node is cut. */
static void owed_to_a_full_disk_and_cut_off(struct stage *s)
{
    struct actor *sub = subscriber_at(s, OLD, 2), *pub = publisher_at(s, THIRD);
    uint32_t next = 0;
    stage_run(s, 500);
    world_disk_full(s->world, OLD, true);
    publish_every(100, pub, &next, 2, 2000);
    actor_connect(sub, NEW, false);
    stage_run(s, 500);
    world_cut_link(s->world, OLD, THIRD);
    world_disk_full(s->world, OLD, false);
    stage_run(s, 8000);
    nodes_heal(s);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

/* What reaches the new home is held aside for what the old one sends on, but not for as long as that is full.
 */
static void nobody_waits_for_a_full_old_home(struct stage *s)
{
    struct actor *sub = subscriber_at(s, OLD, 2), *pub = publisher_at(s, THIRD),
                 *there = actor_new(s, "there");
    uint32_t next = 0, came = 0;
    actor_connect(there, OLD, false);
    stage_run(s, 500);
    world_disk_full(s->world, OLD, true);
    publish_every(100, pub, &next, 2, 1000);
    actor_connect(sub, NEW, false);
    stage_run(s, 300);
    const uint32_t behind = next;
    publish_some(pub, &next, 1, 2);
    for (uint32_t i = 0; i < 45; i++, stage_run(s, 100)) /* the old home has always something to send on */
        actor_publish(there, "t", 1000 + i, 1);
    for (uint32_t i = 0; i < sub->got_n; i++)
        came += sub->got[i] == behind;
    if (!came)
        stage_fail(s, "a message does not come while the old home has no room");
}

/* An address has long waited for a member, when the new home starts again within a moment. */
static void sent_on_soon_after_a_restart(struct stage *s)
{
    struct actor *sub = subscribed(looked_after_by(s, OLD), OLD, 1), *pub = publisher_at(s, THIRD);
    uint32_t next = 0;
    world_cut_link(s->world, NEW, THIRD);
    stage_run(s, 2000);
    actor_connect(sub, NEW, false);
    stage_run(s, 30000);
    world_disk_full(s->world, NEW, true);
    publish_some(pub, &next, FEW, 1);
    stage_run(s, 300);
    world_disk_full(s->world, NEW, false);
    world_crash(s->world, NEW, s->world->nodes[NEW].shards);
    s->world->slow_ms[NEW][OLD] = 100; /* the arbiter is asked before it has heard who has the session */
    stage_run(s, 1000);
    actor_connect(sub, NEW, false);
    actor_expect_acked(sub, pub, 1, false, 3000);
}

/* The session has gone on from the address's last home, and the arbiter has not heard of that. */
static void sent_on_to_a_home_of_before(struct stage *s)
{
    struct actor *sub = subscribed(looked_after_by(s, OLD), OLD, 2), *pub = publisher_at(s, THIRD);
    struct mesh *arbiter = s->world->nodes[OLD].mesh;
    uint32_t next = 0;
    subscribed(actor_new(s, "other"), THIRD, 2); /* all know that route, so no address stays on the way */
    world_cut_link(s->world, OLD, THIRD);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 2000);
    actor_connect(sub, NEW, false);
    stage_run(s, 1000);
    const uint64_t stamp = arbiter_holder(arbiter->arbiter, bytes_str(sub->id)).winner_stamp;
    actor_connect(sub, THIRD, false);
    stage_run(s, 6000);
    world_heal(s->world);
    for (uint64_t end = world_now_ms(s->world) + 10000; world_now_ms(s->world) < end; stage_turn(s)) {
        arbiter_drop_node(arbiter->arbiter, &s->world->nodes[THIRD].mesh->conf.id);
        arbiter_hold(arbiter->arbiter, bytes_str(sub->id), &s->world->nodes[NEW].mesh->conf.id, stamp);
    }
    arbiter_drop_node(arbiter->arbiter, &s->world->nodes[NEW].mesh->conf.id);
    world_break(s->world, OLD, THIRD);
    stage_run(s, 1000);
    actor_connect(sub, THIRD, false);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

/* ---- when a message was published ----------------------------------------------------------------- */

/* What is kept for a node is for the sessions that were there when it was published. */
static void expect_what_was_kept(struct stage *s, struct actor *sub, struct actor *pub)
{
    uint32_t next = 0;
    world_cut_link(s->world, THIRD, sub->node);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 2000);
    nodes_heal(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* The greeting that tells the old home's time has waited for a node that stood still. */
static void kept_for_a_session_that_came_after_a_stall(struct stage *s)
{
    struct actor *pub = publisher_at(s, THIRD);
    world_stall(s->world, NEW, 3900);
    stage_run(s, 4000);
    stage_whole(s);
    struct actor *sub = subscriber_at(s, OLD, 2);
    actor_connect(sub, NEW, false);
    stage_run(s, 300);
    expect_what_was_kept(s, sub, pub);
}

static void kept_by_a_clock_a_little_behind(struct stage *s)
{
    start_with_clock(s, OLD, 800);
    struct actor *pub = publisher_at(s, THIRD);
    expect_what_was_kept(s, subscriber_at(s, OLD, 2), pub);
}

/* A node stands still, and reads a retained message when its publisher has long gone on elsewhere. */
static void retained_and_read_late(struct stage *s)
{
    struct actor *before = publisher_at(s, OLD), *pub = actor_new(s, "pub");
    stage_run(s, 500);
    world_stall(s->world, OLD, 2000 + (uint32_t)world_random(s->world, 30000));
    actor_retain(before, "r", "older");
    actor_connect(pub, NEW, false);
    actor_retain(pub, "r", "newer");
    stage_run(s, 33000);
    nodes_heal(s);
    expect_retained(s, "r", "newer");
}

/* ---- who has the session -------------------------------------------------------------------------- */

static bool are_linked(void *world)
{
    return world_reaches(world, NEW, OLD) && world_reaches(world, OLD, NEW);
}

/* The client was at both sides of a cut, and comes to the older session when the link is only just back. */
static void the_newer_one_is_asked_for_when_links_are_back(struct stage *s)
{
    struct actor *c = looked_after_by(s, THIRD);
    node_part(s, OLD);
    subscribed(c, OLD, 1);
    subscribed(c, NEW, 1);
    world_heal(s->world);
    stage_until(s, are_linked, s->world, 20000, "a link");
    actor_connect(c, OLD, false);
    if (world_is_home(s->world, NEW, c->id))
        stage_fail(s, "CONNACK, and the newest session has not come");
}

/* The arbiter has not heard from the new home yet, and takes the old one for the holder. */
static void found_when_the_arbiter_knows_of_an_old_home(struct stage *s)
{
    struct actor *c = subscribed(looked_after_by(s, THIRD), NEW, 1);
    struct mesh *arbiter = s->world->nodes[THIRD].mesh;
    const struct node_id *old = &s->world->nodes[OLD].mesh->conf.id,
                         *new = &s->world->nodes[NEW].mesh->conf.id;
    arbiter_drop_node(arbiter->arbiter, new);
    peer_find(arbiter, new)->told = 0;
    ids_hold(arbiter, old, bytes_str(c->id), 1);
    actor_connect(c, THIRD, false);
    if (!c->session_present)
        stage_fail(s, "a new session, while the old one is there");
}

/* The client has gone back to a node that is cut off. That meets the arbiter again, which knows of the
 * session in between only, on a node that is still out of reach. */
static void found_when_the_arbiter_knows_of_an_older_one(struct stage *s)
{
    struct actor *c = subscribed(looked_after_by(s, NEW), OLD, 1);
    node_part(s, OLD);
    subscribed(c, THIRD, 1);
    subscribed(c, OLD, 1);
    s->world->step_ms = 2;
    world_heal_link(s->world, OLD, NEW);
    stage_until(s, are_linked, s->world, 20000, "a link");
    actor_connect(c, OLD, false);
    if (!c->session_present)
        stage_fail(s, "a new session, while the newest one is here");
}

/* All have just started. The node that is asked looks after the id only until the third one has come, and has
 * not told itself of its own session by then. */
static void found_when_the_arbiter_changes(struct stage *s)
{
    enum { CLIENTS = 10 };
    struct actor *c[CLIENTS];
    for (unsigned i = 0; i < CLIENTS; i++) {
        char id[8];
        snprintf(id, sizeof id, "c%u", (unsigned)world_random(s->world, 100) * CLIENTS + i);
        c[i] = actor_new(s, id);
        actor_connect(c[i], OLD, false);
        actor_subscribe(c[i], "t", 1);
    }
    s->world->step_ms = 2;
    for (uint32_t i = 0; i < world_nodes(s->world); i++)
        world_down(s->world, i);
    world_up(s->world, OLD, WORLD_SAME_ADDRESS);
    world_up(s->world, NEW, WORLD_SAME_ADDRESS);
    stage_until(s, are_linked, s->world, 20000, "a link");
    for (unsigned i = 0; i < CLIENTS; i++)
        actor_connect_begin(c[i], NEW, false);
    stage_run(s, world_random(s->world, 20));
    world_up(s->world, THIRD, WORLD_SAME_ADDRESS);
    stage_run(s, 3000);
    for (unsigned i = 0; i < CLIENTS; i++)
        if (!c[i]->session_present)
            stage_fail(s, "%s has a new session, while the old one is there", c[i]->id);
}

/* Messages are in flight to a client that has left its old home. */
static struct actor *with_unanswered(struct stage *s, struct actor *pub)
{
    struct actor *c = subscribed(looked_after_by(s, NEW), OLD, 2);
    uint32_t next = 0;
    c->is_deaf = true;
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 500);
    actor_drop(c);
    c->is_deaf = false;
    return c;
}

/* It answers them at the new one, which the old one does not hear. */
static struct actor *gone_on_unheard(struct stage *s, struct actor *pub)
{
    struct actor *c = with_unanswered(s, pub);
    s->world->slow_ms[NEW][THIRD] = 200; /* FINISH waits for the routes */
    actor_connect(c, NEW, false);
    world_cut_link(s->world, OLD, NEW);
    s->world->slow_ms[NEW][THIRD] = 0;
    return c;
}

static void back_before_the_old_home_has_heard(struct stage *s)
{
    struct actor *pub = publisher_at(s, THIRD), *c = gone_on_unheard(s, pub);
    stage_run(s, 2000);
    actor_connect(c, OLD, false);
    stage_run(s, 500);
    nodes_heal(s);
    actor_expect_acked(c, pub, 2, true, 15000);
}

/* The power fails when the old home has heard that the new one has the session, and only the old one is back.
 */
static void power_fails_in_a_move(struct stage *s)
{
    struct actor *pub = publisher_at(s, THIRD), *c = with_unanswered(s, pub);
    s->world->slow_ms[THIRD][OLD] = 1000; /* END waits for its mark */
    actor_connect(c, NEW, false);
    stage_run(s, 500);
    s->world->slow_ms[THIRD][OLD] = 0;
    world_down(s->world, NEW);
    world_crash(s->world, OLD, s->world->nodes[OLD].shards);
    actor_connect(c, OLD, false);
    stage_run(s, 1000);
    world_up(s->world, NEW, WORLD_SAME_ADDRESS);
    nodes_heal(s);
    actor_expect_acked(c, pub, 2, true, 15000);
}

/* The power fails when the new home has stored the first piece, and the client takes that back to the old
 * one. */
static void power_fails_behind_the_first_piece(struct stage *s)
{
    struct actor *sub = subscriber_at(s, OLD, 1), *pub = publisher_at(s, THIRD);
    uint32_t next = 0;
    actor_drop(sub);
    publish_all(pub, "t", &next, 50, 1);
    s->world->slow_ms[OLD][NEW] = 100;
    actor_connect_begin(sub, NEW, false);
    for (unsigned i = 0; i < 1000 && !world_has_session(s->world, NEW, sub->id); i++)
        stage_turn(s);
    stage_run(s, 60);
    s->world->slow_ms[OLD][NEW] = 0;
    world_down(s->world, NEW);
    world_crash(s->world, OLD, s->world->nodes[OLD].shards);
    world_up(s->world, NEW, WORLD_SAME_ADDRESS);
    stage_until(s, are_linked, s->world, 20000, "a link");
    actor_connect(sub, OLD, false);
    nodes_heal(s);
    publish_all(pub, "t", &next, 55, 1);
    actor_expect_acked(sub, pub, 1, false, 15000);
}

/* The old home hands its copy over at once; the new one waits for it still, and promises the session. */
static void the_promised_session_is_waited_for(struct stage *s)
{
    struct actor *pub = publisher_at(s, THIRD), *c = gone_on_unheard(s, pub);
    stage_run(s, 100);
    world_break(s->world, OLD, NEW);
    stage_run(s, 100);
    actor_connect(c, THIRD, false);
    if (world_is_home(s->world, NEW, c->id))
        stage_fail(s, "CONNACK, and the newest session has not come");
    nodes_heal(s);
    actor_expect_acked(c, pub, 2, true, 15000);
}

/* Its time is over between its first piece and its last one. */
static void it_expires_on_its_way(struct stage *s)
{
    struct actor *c = actor_new(s, "c"), *pub = publisher_at(s, THIRD);
    uint32_t next = 0;
    c->expiry_s = 1;
    subscribed(c, OLD, 1)->is_deaf = true;
    publish_all(pub, "t", &next, 100, 1);
    actor_drop(c);
    stage_run(s, 850);
    s->world->slow_ms[OLD][NEW] = 150;
    actor_connect_begin(c, NEW, false);
    stage_until(s, actor_is_online, c, 2500, "CONNACK");
}

/* The old home goes on sending to a connection that nobody reads, and the client connects anew elsewhere,
 * more than once, before it hears of that. */
static void sent_to_nobody_between_two_claims(struct stage *s)
{
    struct actor *before = subscriber_at(s, OLD, 2), *sub = actor_new(s, "sub"), *pub = publisher_at(s, OLD);
    uint32_t next = 0;
    before->is_deaf = true;
    node_part(s, OLD);
    subscribed(sub, NEW, 2);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 1000);
    actor_connect(sub, (uint32_t)(NEW + world_random(s->world, 2)), false);
    /* A move to the third one begins before its link is back, and anew with it. */
    world_heal_link(s->world, OLD, NEW);
    stage_until(s, are_linked, s->world, 20000, "a link");
    stage_run(s, 1000);
    nodes_heal(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* Likewise, but the client goes back to a session that it had before. */
static void sent_to_nobody_beside_an_older_session(struct stage *s)
{
    struct actor *sub = actor_new(s, "sub"), *between = actor_new(s, "sub"), *pub = publisher_at(s, OLD);
    uint32_t next = 0;
    actor_connect(sub, NEW, false);
    actor_drop(sub);
    node_part(s, OLD);
    subscribed(between, OLD, 2)->is_deaf = true;
    subscribed(sub, NEW, 2);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 1000);
    nodes_heal(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* ---- each once, and in order ---------------------------------------------------------------------- */

/* Live messages wait behind the retained ones of a new subscription, when the old session comes with them. */
static void merged_while_it_subscribes(struct stage *s)
{
    struct actor *sub = subscriber_at(s, OLD, 2), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(pub, NEW, true);
    actor_drop(sub);
    world_cut_link(s->world, OLD, NEW);
    world_cut_link(s->world, OLD, THIRD);
    stage_run(s, 2000);
    actor_connect(sub, NEW, false);
    world_heal(s->world);
    stage_until(s, are_linked, s->world, 20000, "a link");
    s->world->slow_ms[THIRD][NEW] = 200; /* SUBACK waits for that node */
    wire_subscribe(&sub->pipe->up, 5, 1, "t", 2);
    publish_every(1, pub, &next, 1, 500);
    s->world->slow_ms[THIRD][NEW] = 0;
    actor_expect_acked(sub, pub, 2, false, 15000);
}

/* The client has a session elsewhere, and its CONNECT waits for the node that stands still. That reads it
 * before it has noticed that it was away. */
static void back_at_a_node_that_stands_still(struct stage *s)
{
    struct actor *sub = subscriber_at(s, OLD, 1), *pub = publisher_at(s, NEW);
    uint32_t next = 0;
    actor_drop(sub);
    stage_run(s, 500);
    world_stall(s->world, OLD, 3000);
    subscribed(sub, NEW, 1);
    actor_drop(sub);
    stage_run(s, 200);
    publish_some(pub, &next, FEW, 1);
    actor_connect(sub, OLD, false);
    nodes_heal(s);
    actor_expect_acked(sub, pub, 2, false, 15000);
}

/* The client connects once more to its new home, where a link has broken, before the old one has let go. */
static void order_when_it_comes_to_the_new_home_again(struct stage *s)
{
    struct actor *sub = subscribed(looked_after_by(s, THIRD), OLD, 2), *pub = publisher_at(s, THIRD);
    uint32_t next = 0;
    actor_connect(sub, NEW, false);
    s->world->slow_ms[OLD][NEW] = 600; /* END is on its way */
    stage_run(s, 250);
    world_cut_link(s->world, NEW, THIRD);
    world_break(s->world, NEW, THIRD);
    publish_every(100, pub, &next, 2, 100);
    actor_connect_begin(sub, NEW, false);
    publish_every(100, pub, &next, 2, 1000);
    s->world->slow_ms[OLD][NEW] = 0;
    stage_until(s, actor_is_online, sub, 5000, "CONNACK");
    nodes_heal(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

/* The old home has caught what is newer than all that waits at the new one, and the client goes back there.
 */
static void order_when_it_goes_back_to_what_is_newer(struct stage *s)
{
    struct actor *sub = subscribed(looked_after_by(s, OLD), OLD, 2), *pub = publisher_at(s, THIRD);
    uint32_t next = 0;
    world_cut_link(s->world, NEW, THIRD);
    stage_run(s, 2000);
    actor_connect(sub, NEW, false);
    actor_drop(sub);
    stage_run(s, 500);
    publish_every(1, pub, &next, 2, 500);
    actor_connect_begin(sub, OLD, false);
    publish_every(1, pub, &next, 2, 500);
    nodes_heal(s);
    actor_expect_acked(sub, pub, 2, true, 15000);
}

static const struct scenario scenarios[] = {
    {"owed_to_a_full_disk_and_cut_off", owed_to_a_full_disk_and_cut_off},
    {"nobody_waits_for_a_full_old_home", nobody_waits_for_a_full_old_home},
    {"sent_on_soon_after_a_restart", sent_on_soon_after_a_restart},
    {"sent_on_to_a_home_of_before", sent_on_to_a_home_of_before},
    {"kept_for_a_session_that_came_after_a_stall", kept_for_a_session_that_came_after_a_stall},
    {"kept_by_a_clock_a_little_behind", kept_by_a_clock_a_little_behind},
    {"retained_and_read_late", retained_and_read_late},
    {"the_newer_one_is_asked_for_when_links_are_back", the_newer_one_is_asked_for_when_links_are_back},
    {"found_when_the_arbiter_knows_of_an_old_home", found_when_the_arbiter_knows_of_an_old_home},
    {"found_when_the_arbiter_knows_of_an_older_one", found_when_the_arbiter_knows_of_an_older_one},
    {"found_when_the_arbiter_changes", found_when_the_arbiter_changes},
    {"back_before_the_old_home_has_heard", back_before_the_old_home_has_heard},
    {"power_fails_in_a_move", power_fails_in_a_move},
    {"power_fails_behind_the_first_piece", power_fails_behind_the_first_piece},
    {"back_at_a_node_that_stands_still", back_at_a_node_that_stands_still},
    {"the_promised_session_is_waited_for", the_promised_session_is_waited_for},
    {"it_expires_on_its_way", it_expires_on_its_way},
    {"sent_to_nobody_between_two_claims", sent_to_nobody_between_two_claims},
    {"sent_to_nobody_beside_an_older_session", sent_to_nobody_beside_an_older_session},
    {"merged_while_it_subscribes", merged_while_it_subscribes},
    {"order_when_it_comes_to_the_new_home_again", order_when_it_comes_to_the_new_home_again},
    {"order_when_it_goes_back_to_what_is_newer", order_when_it_goes_back_to_what_is_newer},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
