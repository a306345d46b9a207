/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>
#include <stdlib.h>

/* A client that changes its node while the cluster has a fault: it finds its session, and its messages once.
 */

enum { HOLDER, ARBITER, CLAIMANT }; /* nodes, by their part when a client goes from the first to the last */

static void cut(struct stage *s, uint32_t a, uint32_t b)
{
    world_cut(s->world, a, b);
    world_cut(s->world, b, a);
}

/* ---- the session is found while its node is reached ----------------------------------------------- */

static struct actor *at_its_holder(struct stage *s)
{
    struct actor *c = looked_after_by(s, ARBITER);
    actor_connect(c, HOLDER, false);
    actor_subscribe(c, "t", 1);
    stage_run(s, 500);
    return c;
}

static void expect_found(struct actor *c)
{
    actor_connect(c, CLAIMANT, false);
    if (!c->session_present)
        stage_fail(c->stage, "a new session, while the node of the old one can be reached");
}

static void found_when_the_arbiter_is_cut_off(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    cut(s, CLAIMANT, ARBITER);
    stage_run(s, world_random(s->world, 4000));
    expect_found(c);
}

static void found_when_the_arbiter_stalls(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    world_stall(s->world, ARBITER, 5000);
    stage_run(s, world_random(s->world, 4000));
    expect_found(c);
}

/* Its answer comes when the session is here, which all were asked for. */
static void found_when_the_arbiter_is_slow(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    s->world->slow_ms[ARBITER][HOLDER] = 1000;
    s->world->slow_ms[ARBITER][CLAIMANT] = 100 + (uint32_t)world_random(s->world, 400);
    expect_found(c);
}

static void found_when_the_arbiter_dies(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    world_down(s->world, ARBITER);
    stage_run(s, world_random(s->world, 15000));
    expect_found(c);
}

static void found_when_the_arbiter_has_lost_the_holder(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    cut(s, HOLDER, ARBITER);
    stage_run(s, world_random(s->world, 15000));
    expect_found(c);
}

/* It names a node that it does not reach, when the session has come from there. */
static void found_when_the_arbiter_is_late_and_has_lost_the_holder(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    cut(s, HOLDER, ARBITER);
    stage_run(s, 2000);
    s->world->slow_ms[ARBITER][CLAIMANT] = 150 + (uint32_t)world_random(s->world, 300);
    expect_found(c);
}

/* What is left where a session was is no session: the newer one is on a node that is down. */
static void what_is_left_behind_is_no_session(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    world_down(s->world, ARBITER); /* it may still send there when it is back */
    stage_run(s, 500);
    expect_found(c);
    stage_run(s, 1000 + world_random(s->world, 4000));
    world_down(s->world, CLAIMANT);
    actor_connect(c, HOLDER, false);
    if (c->session_present)
        stage_fail(s, "a session that has moved away is still there");
}

static bool is_merged(void *stage)
{
    const struct stage *s = stage;
    return world_counter(s->world, "session.merged") > 0;
}

/* ---- three sessions of one client ------------------------------------------------------------------ */

/* Each node was away when the client came to the next one. The newest session gets messages while the others
 * are merged into it, first the oldest. */
static void merged_with_two_older_ones(struct stage *s)
{
    struct actor *c = actor_new(s, "c"), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    for (uint32_t node = 0; node < 3; node++) {
        actor_connect(c, node, false);
        actor_subscribe(c, "t", 2);
        stage_run(s, 500);
        if (node < 2)
            world_down(s->world, node);
    }
    actor_drop(c);
    actor_connect(pub, 2, false);
    world_up(s->world, 0, WORLD_SAME_ADDRESS);
    stage_until(s, is_merged, s, 30000, "the oldest session has come");
    publish_all(pub, "t", &next, 10, 2);
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    stage_run(s, world_random(s->world, 200));
    actor_connect(c, 2, false);
    actor_expect_acked(c, pub, 2, true, 10000);
}

static bool is_linked_again(void *stage)
{
    return world_reaches(((const struct stage *)stage)->world, 2, 1);
}

static bool is_at_one_node(void *client)
{
    const struct actor *c = client;
    const struct world *w = c->stage->world;
    unsigned n = 0;
    for (uint32_t i = 0; i < world_nodes(w); i++)
        n += world_has_session(w, i, c->id);
    return n == 1;
}

/* The client's newest session is at a node that it reached while this one was cut off. What has come here
 * since the session did still has to come to the client. */
static void back_to_what_waits(struct stage *s)
{
    struct actor *c = actor_new(s, "c"), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(c, 0, false);
    actor_subscribe(c, "t", 2);
    stage_run(s, 500);
    actor_connect(c, 2, false);
    actor_connect(pub, 2, false);
    stage_run(s, 500);
    actor_drop(c);
    publish_all(pub, "t", &next, 10, 2);
    cut(s, 2, 0);
    cut(s, 2, 1);
    stage_run(s, 1500);
    actor_connect(c, 1, false);
    if (c->session_present)
        stage_fail(s, "a session from beyond the cut");
    actor_drop(c);
    world_heal(s->world);
    stage_until(s, is_linked_again, s, 10000, "the node hears of the others");
    actor_connect(c, 2, false);
    actor_expect_acked(c, pub, 2, true, 10000);
    stage_until(s, is_at_one_node, c, 30000, "one node has the session");
    actor_expect_acked(c, pub, 2, true, 10000);
}

/* The link is cut, and what one node has for the other is more than it may send. */
static void cut_while_congested(struct stage *s, uint32_t from, uint32_t to, struct actor *pub)
{
    const struct world_node *nodes = s->world->nodes;
    peer_find(nodes[from].mesh, &nodes[to].mesh->conf.id)->link.ring_bytes_max = 1;
    world_cut_link(s->world, from, to);
    actor_retain(pub, "r", "x");
}

/* The session is wanted at a node to which only its beginning can be sent for now, and the client comes back
 * first. */
static void back_before_it_has_left(struct stage *s)
{
    struct actor *c = looked_after_by(s, ARBITER), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(c, HOLDER, false);
    actor_subscribe(c, "t", 2);
    actor_connect(pub, HOLDER, false);
    actor_drop(c);
    publish_all(pub, "t", &next, FEW, 2);
    cut_while_congested(s, HOLDER, CLAIMANT, pub);
    stage_run(s, 2000);
    actor_connect(c, CLAIMANT, false);
    actor_drop(c);
    stage_run(s, world_random(s->world, 500));
    if (world_chance(s->world, 50)) /* the other node hears later that its client has left */
        world_cut_link(s->world, ARBITER, CLAIMANT);
    actor_connect_begin(c, HOLDER, false);
    stage_run(s, 450 + world_random(s->world, 100));
    world_heal_link(s->world, HOLDER, CLAIMANT);
    stage_run(s, 700);
    world_heal(s->world);
    stage_whole(s);
    stage_until(s, is_at_one_node, c, 30000, "one node has the session");
    publish_all(pub, "t", &next, 2 * FEW, 2);
    actor_expect_acked(c, pub, 2, true, 10000);
}

/* The client's node stands still, and nobody has noticed when the client comes to another one. Both sessions
 * get what is published then. */
static void nothing_twice_after_a_stall(struct stage *s)
{
    struct actor *c = at_its_holder(s), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(pub, ARBITER, false);
    world_stall(s->world, HOLDER, 1200);
    actor_connect(c, CLAIMANT, false);
    actor_subscribe(c, "t", 1);
    publish_some(pub, &next, FEW, 1);
    stage_run(s, 2000);
    actor_expect_acked(c, pub, 2, false, 15000); /* with QoS 1, but nobody had to repeat anything */
}

/* A CONNECT is given up before the client could be told that its newest session is out of reach: that says
 * nothing of the next one. */
static void found_after_a_connect_that_was_given_up(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    world_cut_link(s->world, HOLDER, CLAIMANT);
    stage_run(s, 2000);
    actor_connect(c, CLAIMANT, false);
    actor_connect_begin(c, HOLDER, false);
    stage_run(s, 20 + world_random(s->world, 80));
    actor_drop(c);
    stage_run(s, 1000);
    world_heal(s->world);
    stage_whole(s);
    stage_run(s, 5000);
    actor_connect(c, HOLDER, false);
    if (!c->session_present)
        stage_fail(s, "a new session, while the old one is there");
}

/* The arbiter takes its own node for the holder, where a CONNECT was given up. That one says that it has no
 * session. */
static void found_when_the_arbiter_is_wrong(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    world_cut_link(s->world, HOLDER, ARBITER);
    stage_run(s, 2000);
    actor_connect_begin(c, ARBITER, false);
    stage_run(s, 50);
    actor_drop(c);
    stage_run(s, 1000);
    world_heal(s->world);
    stage_run(s, 300 + world_random(s->world, 300)); /* the link comes back, and a claim asks all meanwhile */
    s->world->slow_ms[ARBITER][HOLDER] = 110 + (uint32_t)world_random(s->world, 30);
    actor_connect(c, HOLDER, false);
    if (!c->session_present)
        stage_fail(s, "a new session, while the old one is there");
}

/* Members that had lost the client's new home reach it again, and it goes on at once: what was held aside
 * until the old homes had sent on theirs comes along. */
static void all_comes_along_when_links_are_back(struct stage *s)
{
    struct actor *c = at_its_holder(s), *pub = actor_new(s, "pub");
    uint32_t next = 0, home = HOLDER, nodes = world_nodes(s->world);
    actor_connect(pub, (uint32_t)world_random(s->world, nodes), false);
    for (unsigned i = 0; i < 8; i++) {
        uint32_t to = (home + 1 + (uint32_t)world_random(s->world, 2)) % nodes, third = nodes - home - to;
        world_cut_link(s->world, to, third);
        publish_every(100, pub, &next, 2, 1500 + world_random(s->world, 500));
        actor_connect(c, to, false);
        publish_every(100, pub, &next, 2, 100 + world_random(s->world, 500));
        world_heal(s->world);
        while (!world_reaches(s->world, to, third))
            stage_turn(s);
        publish_some(pub, &next, FEW, 2);
        stage_run(s, world_random(s->world, 100));
        home = world_random(s->world, 2) ? third : 3 - to - third;
        actor_connect(c, home, false);
    }
    stage_whole(s);
    actor_expect_acked(c, pub, 1, false, 15000);
}

/* ---- the move begins again ------------------------------------------------------------------------- */

/* These links break, and then begin a new conversation: what was on its way is lost. So it is when both sides
 * connect at once to a node that has only just started. */
static void links_anew(struct stage *s, uint32_t node)
{
    struct mesh *m = s->world->nodes[node].mesh;
    uint64_t left = 0;
    for (uint32_t other = 0; other < world_nodes(s->world); other++)
        if (other != node)
            world_break(s->world, node, other);
    for (uint32_t i = 0; i < PEERS_MAX; i++)
        left |= (uint64_t)(m->peers[i] != NULL) << i;
    for (; left; stage_turn(s)) {
        for (uint32_t i = 0; i < PEERS_MAX; i++) {
            struct peer *p = left >> i & 1 ? m->peers[i] : NULL;
            if (!p || p->wire)
                continue;
            link_fini(&p->link);
            link_init(&p->link, m->conf.ring_bytes_max);
            left &= ~(1ull << i);
        }
    }
}

static bool has_begun(void *client)
{
    const struct actor *c = client;
    return world_has_session(c->stage->world, CLAIMANT, c->id);
}

/* The commit that has the session, or its beginning, takes a third of a second more: so long the client
 * waits. */
static bool is_held_up(void *client)
{
    const struct actor *c = client;
    struct world_node *n = &c->stage->world->nodes[CLAIMANT];
    struct commit *commit = &n->commits[node_home(n->node, bytes_str(c->id))];
    commit->due_ms += commit->under_way ? 300 : 0;
    return commit->under_way;
}

/* What the client has not acknowledged comes along, and so does what is published meanwhile. */
static void all_comes_though_the_move_begins_again(struct stage *s)
{
    struct actor *c = looked_after_by(s, ARBITER), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(c, HOLDER, false);
    actor_subscribe(c, "t", 2);
    actor_connect(pub, ARBITER, false);
    c->is_deaf = true;
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 500);
    actor_drop(c);
    c->is_deaf = false;
    s->world->slow_ms[ARBITER][CLAIMANT] = 100; /* its answer is lost, too */
    actor_connect_begin(c, CLAIMANT, false);
    stage_until(s, has_begun, c, 10000, "the session has begun to come");
    stage_until(s, is_held_up, c, 10000, "it is being stored");
    publish_some(pub, &next, FEW, 2);
    links_anew(s, CLAIMANT);
    s->world->slow_ms[ARBITER][CLAIMANT] = 0;
    publish_every(100, pub, &next, 2, 1000);
    stage_whole(s);
    stage_run(s, 5000);
    if (!c->is_online)
        actor_connect(c, CLAIMANT, false);
    if (!c->session_present)
        stage_fail(s, "the session did not come along");
    actor_expect_acked(c, pub, 2, false, 15000);
}

/* The client discards its session before the node that had it first has heard that it may delete its copy.
 * That one dies, and the client comes to it. */
static void discarded_while_another_has_a_copy(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    actor_connect(c, CLAIMANT, false);
    world_cut_link(s->world, HOLDER, CLAIMANT);
    actor_connect(c, CLAIMANT, true);
    actor_drop(c);
    world_crash(s->world, HOLDER, s->world->nodes[HOLDER].shards);
    world_heal(s->world);
    stage_whole(s);
    stage_run(s, world_random(s->world, 100));
    actor_connect(c, HOLDER, false);
    if (store_count(s->world->nodes[HOLDER].store, STORE_SUBS))
        stage_fail(s, "a session that its client has discarded is there again");
}

/* ---- what is noted of a move ------------------------------------------------------------------------ */

static bool has_left(void *stage)
{
    const struct stage *s = stage;
    return store_count(s->world->nodes[0].store, STORE_SESSIONS) == 0;
}

/* The new home dies before it hears that the old one has deleted its copy. */
static void notes_of_a_move_end(struct stage *s)
{
    struct actor *c = actor_new(s, "c");
    actor_connect(c, 0, false);
    actor_subscribe(c, "t", 1);
    stage_run(s, 500);
    actor_connect(c, 1, false);
    stage_until(s, has_left, s, 10000, "the old home has deleted the session");
    world_crash(s->world, 1, s->world->nodes[1].shards);
    stage_whole(s);
    stage_run(s, 80000);
    for (uint32_t i = 0; i < world_nodes(s->world); i++)
        if (store_count(s->world->nodes[i].store, STORE_PARCELS))
            stage_fail(s, "node %u still has notes of a session that has moved", i);
}

/* The client discards its session at the new home, and goes on with the copy that the old one still has. */
static void notes_of_a_discarded_session_end(struct stage *s)
{
    struct actor *c = at_its_holder(s);
    actor_connect(c, CLAIMANT, false);
    world_cut_link(s->world, HOLDER, CLAIMANT);
    actor_connect(c, CLAIMANT, true);
    actor_connect(c, HOLDER, false);
    stage_run(s, world_random(s->world, 1000));
    world_heal(s->world);
    stage_whole(s);
    stage_run(s, 80000);
    for (uint32_t i = 0; i < world_nodes(s->world); i++)
        if (store_count(s->world->nodes[i].store, STORE_PARCELS))
            stage_fail(s, "node %u still has notes of a session that was discarded", i);
}

static const struct scenario scenarios[] = {
    {"found_when_the_arbiter_is_cut_off", found_when_the_arbiter_is_cut_off},
    {"found_when_the_arbiter_stalls", found_when_the_arbiter_stalls},
    {"found_when_the_arbiter_is_slow", found_when_the_arbiter_is_slow},
    {"found_when_the_arbiter_dies", found_when_the_arbiter_dies},
    {"found_when_the_arbiter_has_lost_the_holder", found_when_the_arbiter_has_lost_the_holder},
    {"found_when_the_arbiter_is_late_and_has_lost_the_holder",
     found_when_the_arbiter_is_late_and_has_lost_the_holder},
    {"what_is_left_behind_is_no_session", what_is_left_behind_is_no_session},
    {"merged_with_two_older_ones", merged_with_two_older_ones},
    {"back_to_what_waits", back_to_what_waits},
    {"back_before_it_has_left", back_before_it_has_left},
    {"found_after_a_connect_that_was_given_up", found_after_a_connect_that_was_given_up},
    {"found_when_the_arbiter_is_wrong", found_when_the_arbiter_is_wrong},
    {"all_comes_along_when_links_are_back", all_comes_along_when_links_are_back},
    {"nothing_twice_after_a_stall", nothing_twice_after_a_stall},
    {"all_comes_though_the_move_begins_again", all_comes_though_the_move_begins_again},
    {"discarded_while_another_has_a_copy", discarded_while_another_has_a_copy},
    {"notes_of_a_move_end", notes_of_a_move_end},
    {"notes_of_a_discarded_session_end", notes_of_a_discarded_session_end},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
