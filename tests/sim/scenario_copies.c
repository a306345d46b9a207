/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/shard_i.h"
#include "node/mesh/mesh_i.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

/* A cut link has given a client a second session, and both copies meet at a third node: what is published to
 * one topic since comes in order, and each message once. */

enum { FIRST, SECOND, THIRD }; /* nodes, in the order in which the client comes to them */

/* What the client does with its first connection when it goes on to the second node. */
enum leaving { ENDS, FORGETS };

/* The client has had messages at both nodes, and is at none of them, or only the first one thinks so. */
static struct actor *with_two_sessions(struct stage *s, const char *id, struct actor *pub, uint32_t *next,
                                       unsigned qos, enum leaving how)
{
    struct actor *c = actor_new(s, id), *before = c;
    actor_connect(c, FIRST, false);
    actor_subscribe(c, "t", qos);
    stage_run(s, 500);
    if (how == FORGETS) {
        before->is_deaf = true;
        c = actor_new(s, id);
    } else {
        publish_every(10, pub, next, qos, 200);
        stage_run(s, 500);
    }
    world_cut_link(s->world, FIRST, SECOND);
    stage_run(s, world_random(s->world, 3000));
    actor_connect(c, SECOND, false);
    actor_subscribe(c, "t", qos);
    stage_run(s, 300);
    publish_every(10, pub, next, qos, 200 + world_random(s->world, 800));
    stage_run(s, 200); /* all of it is acknowledged */
    actor_drop(c);
    return c;
}

/* The client goes to the third node, which reaches both, while messages come. */
static void meet_as(struct stage *s, const char *id, uint32_t pub_node, unsigned qos, enum leaving how)
{
    struct actor *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(pub, pub_node, false);
    struct actor *c = with_two_sessions(s, id, pub, &next, qos, how);
    publish_every(10, pub, &next, qos, world_random(s->world, 300));
    if (world_random(s->world, 2))
        world_heal(s->world);
    actor_connect_begin(c, THIRD, false);
    publish_every(10, pub, &next, qos, 1000 + world_random(s->world, 3000));
    world_heal(s->world);
    publish_every(10, pub, &next, qos, 1000);
    stage_whole(s);
    actor_expect_acked(c, pub, 2, true, 15000); /* also with QoS 1, but nobody had to repeat anything */
}

static void meet(struct stage *s, uint32_t pub_node, unsigned qos, enum leaving how)
{
    meet_as(s, "c", pub_node, qos, how);
}

/* Any node may look after the id: the one that is asked may know of the older session only. */
static void meet_as_any(struct stage *s, uint32_t pub_node, unsigned qos, enum leaving how)
{
    char id[8];
    snprintf(id, sizeof id, "c%u", (unsigned)world_random(s->world, 20));
    meet_as(s, id, pub_node, qos, how);
}

static void looked_after_by_any_node(struct stage *s)
{
    meet_as_any(s, SECOND, 2, ENDS);
}

static void beside_their_publisher_qos_1(struct stage *s)
{
    meet(s, THIRD, 1, ENDS);
}
static void beside_their_publisher_qos_2(struct stage *s)
{
    meet_as_any(s, THIRD, 2, ENDS);
}
static void published_at_the_newer_one_qos_1(struct stage *s)
{
    meet(s, SECOND, 1, ENDS);
}
static void published_at_the_newer_one_qos_2(struct stage *s)
{
    meet(s, SECOND, 2, ENDS);
}
static void published_at_the_older_one_qos_1(struct stage *s)
{
    meet(s, FIRST, 1, ENDS);
}
static void published_at_the_older_one_qos_2(struct stage *s)
{
    meet(s, FIRST, 2, ENDS);
}
static void online_at_both_qos_1(struct stage *s)
{
    meet_as_any(s, THIRD, 1, FORGETS);
}
static void online_at_both_qos_2(struct stage *s)
{
    meet(s, THIRD, 2, FORGETS);
}

/* The client comes back to the first node, gets there what was published beside it, and has it when the
 * second one gets and brings the same. */
static void back_at_the_older_one(struct stage *s, unsigned qos, bool has_other)
{
    struct actor *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(pub, FIRST, false);
    if (has_other) { /* the first node owes the same to the second one for another client */
        struct actor *other = actor_new(s, "other");
        actor_connect(other, SECOND, false);
        actor_subscribe(other, "t", qos);
    }
    struct actor *c = with_two_sessions(s, "c", pub, &next, qos, ENDS);
    actor_connect(c, FIRST, false);
    publish_every(10, pub, &next, qos, world_random(s->world, 500));
    world_heal(s->world);
    publish_every(10, pub, &next, qos, 1000);
    stage_whole(s);
    actor_expect_acked(c, pub, 2, true, 15000);
}

static void back_at_the_older_one_qos_1(struct stage *s)
{
    back_at_the_older_one(s, 1, true);
}
static void back_at_the_older_one_qos_2(struct stage *s)
{
    back_at_the_older_one(s, 2, true);
}
static void back_before_the_newer_one_is_known(struct stage *s)
{
    back_at_the_older_one(s, 2, false);
}

/* The third node gets the older session first, and the newer one while the client is there. */
static void the_older_one_comes_first(struct stage *s)
{
    struct actor *pub = actor_new(s, "pub");
    uint32_t next = 0;
    char id[8];
    snprintf(id, sizeof id, "c%u", (unsigned)world_random(s->world, 20));
    actor_connect(pub, (uint32_t)world_random(s->world, 3), false);
    struct actor *c = with_two_sessions(s, id, pub, &next, 2, ENDS);
    s->world->slow_ms[SECOND][THIRD] = 50 + (uint32_t)world_random(s->world, 500);
    if (world_random(s->world, 2))
        world_heal(s->world);
    actor_connect_begin(c, THIRD, false);
    publish_every(10, pub, &next, 2, 1000 + world_random(s->world, 1000));
    s->world->slow_ms[SECOND][THIRD] = 0;
    world_heal(s->world);
    publish_every(10, pub, &next, 2, 1000);
    stage_whole(s);
    actor_expect_acked(c, pub, 2, true, 15000);
}

/* A node that was cut off has an older session of the client, and is back for one of the two nodes between
 * which that has gone since. The newest session is in reach of both. */
static void back_beside_an_older_one(struct stage *s, unsigned qos)
{
    struct actor *pub = actor_new(s, "pub");
    uint32_t next = 0;
    char id[8];
    snprintf(id, sizeof id, "c%u", (unsigned)world_random(s->world, 20));
    struct actor *c = actor_new(s, id);
    actor_connect(pub, FIRST, false);
    actor_connect(c, FIRST, false);
    actor_subscribe(c, "t", qos);
    stage_run(s, 500);
    world_cut_link(s->world, FIRST, SECOND);
    world_cut_link(s->world, FIRST, THIRD);
    stage_run(s, 2000 + world_random(s->world, 3000));
    actor_connect(c, SECOND, false);
    actor_subscribe(c, "t", qos);
    stage_run(s, 500);
    actor_connect(c, THIRD, false);
    stage_run(s, 500);
    world_heal_link(s->world, FIRST, THIRD);
    stage_run(s, world_random(s->world, 1000));
    actor_connect(c, SECOND, false);
    publish_every(10, pub, &next, qos, 1000 + world_random(s->world, 1000));
    if (qos == 1)
        stage_run(s, 300); /* all of it is acknowledged */
    actor_drop(c);
    stage_run(s, world_random(s->world, 200));
    actor_connect(c, THIRD, false);
    if (!c->session_present)
        stage_fail(s, "the session is said not to be there");
    publish_every(10, pub, &next, qos, 1000);
    world_heal(s->world);
    stage_whole(s);
    actor_expect_acked(c, pub, 2, false, 15000); /* also with QoS 1, but nobody had to repeat anything */
}

static void back_beside_an_older_one_qos_1(struct stage *s)
{
    back_beside_an_older_one(s, 1);
}
static void back_beside_an_older_one_qos_2(struct stage *s)
{
    back_beside_an_older_one(s, 2);
}

/* ---- what nodes owe each other when a cut is over ---------------------------------------------------- */

/* A node that was cut off has had messages for a client, which has forgotten its connection there and gone on
 * to another one. Then the node gets what was kept for it, and does not know yet. */
static void kept_for_a_connection_of_nobody(struct stage *s)
{
    struct actor *c = actor_new(s, "c"), *before = actor_new(s, "c"), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(before, FIRST, false);
    actor_subscribe(before, "t", 2);
    actor_connect(pub, THIRD, false);
    stage_run(s, 500);
    world_cut_link(s->world, FIRST, SECOND);
    world_cut_link(s->world, FIRST, THIRD);
    publish_some(pub, &next, FEW, 2);
    stage_run(s, 1000 + world_random(s->world, 2000));
    before->is_deaf = true;
    actor_connect(c, SECOND, false);
    actor_subscribe(c, "t", 2);
    publish_every(10, pub, &next, 2, world_random(s->world, 4000));
    world_heal(s->world);
    stage_whole(s);
    actor_expect_acked(c, pub, 2, false, 15000);
}

static bool has_one(void *actor)
{
    return ((const struct actor *)actor)->got_n > 0;
}

/* What has come for a session to the place that it left, and what it has had at its new one since, have the
 * same packet ids. The client comes back in the middle of the one, and gets the other as well. */
static void back_with_ids_in_use(struct stage *s)
{
    struct actor *c = actor_new(s, "c"), *there = actor_new(s, "there"), *apart = actor_new(s, "apart");
    uint32_t next = 0, others = 100;
    actor_connect(c, FIRST, false);
    actor_subscribe(c, "t", 2);
    actor_connect(there, SECOND, false);
    actor_connect(apart, THIRD, false);
    stage_run(s, 500);
    world_cut_link(s->world, SECOND, THIRD);
    stage_run(s, 2000);
    actor_connect(c, SECOND, false);
    stage_run(s, 1000);
    world_cut_link(s->world, FIRST, SECOND);
    publish_some(apart, &others, FEW, 2);
    stage_run(s, 1000);
    publish_some(there, &next, FEW, 2);
    stage_until(s, has_one, c, 5000, "it has had one");
    actor_drop(c);
    world_heal_link(s->world, FIRST, SECOND);
    stage_run(s, 500 + world_random(s->world, 500));
    actor_connect(c, FIRST, false);
    stage_run(s, 1000);
    world_heal(s->world);
    stage_whole(s);
    actor_expect_acked(c, there, 2, false, 15000);
    actor_expect_acked(c, apart, 2, false, 15000);
}

/* A session has been at a node that a third one did not reach. When that is over the node says of that time
 * who knows where the session is, and the client is on its way there once more. */
static void there_again_when_links_are_back(struct stage *s)
{
    struct actor *c = actor_new(s, "c"), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(c, FIRST, false);
    actor_subscribe(c, "t", 2);
    actor_connect(pub, THIRD, false);
    for (unsigned i = 0; i < 6; i++) {
        world_cut_link(s->world, SECOND, THIRD);
        stage_run(s, 1700);
        actor_connect(c, SECOND, false);
        stage_run(s, 500);
        actor_connect(c, FIRST, false);
        stage_run(s, 500);
        world_heal(s->world);
        while (!world_reaches(s->world, SECOND, THIRD))
            stage_turn(s);
        stage_run(s, world_random(s->world, 20));
        actor_connect_begin(c, SECOND, false);
        publish_every(10, pub, &next, 2, 300);
        stage_until(s, actor_is_online, c, 5000, "an answer to CONNECT");
        actor_connect(c, FIRST, false);
    }
    stage_whole(s);
    actor_expect_acked(c, pub, 2, false, 15000);
}

/* A client goes back and forth between two nodes, which a third one does not reach. That one owes its
 * messages to the place that the client has left and to its home, and pays both when the client comes back.
 */
static void owed_to_both_places(struct stage *s)
{
    struct actor *c = actor_new(s, "c"), *other = actor_new(s, "other"), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(c, FIRST, false);
    actor_subscribe(c, "t", 2);
    actor_connect(other, SECOND, false); /* so that something is owed to its node */
    actor_subscribe(other, "t", 2);
    actor_connect(pub, THIRD, false);
    stage_run(s, 500);
    world_cut_link(s->world, THIRD, FIRST);
    world_cut_link(s->world, THIRD, SECOND);
    stage_run(s, 2000);
    for (unsigned i = 0; i < 3; i++) {
        actor_connect(c, i % 2 ? FIRST : SECOND, false);
        publish_every(10, pub, &next, 2, 100);
        stage_run(s, 500 + world_random(s->world, 1000));
    }
    actor_drop(c);
    world_heal(s->world);
    while (!world_reaches(s->world, THIRD, FIRST) || !world_reaches(s->world, THIRD, SECOND))
        stage_turn(s);
    stage_run(s, world_random(s->world, 200));
    actor_connect(c, FIRST, false);
    stage_whole(s);
    actor_expect_acked(c, pub, 2, true, 15000);
}

/* A node goes on sending to the place that a session has left, which sends each message on. What the session
 * has had before is not told again with each, or it would take the place of the older ones. */
static void had_is_noted_once(struct stage *s)
{
    const struct mesh *m = s->world->nodes[FIRST].mesh;
    char id[] = "a"; /* the node that looks after it knows where the session is */
    while (!node_id_eq(ids_arbiter(m, bytes_str(id)), &m->conf.id))
        id[0]++;
    struct actor *c = actor_new(s, id), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    uint64_t noted = 0;
    actor_connect(c, FIRST, false);
    actor_subscribe(c, "t", 2);
    actor_connect(pub, THIRD, false);
    stage_run(s, 500);
    publish_every(10, pub, &next, 2, 200);
    world_cut_link(s->world, SECOND, THIRD);
    stage_run(s, 2000);
    actor_connect(c, SECOND, false);
    for (unsigned i = 0; i < 10; i++, stage_run(s, 500))
        publish_some(pub, &next, 1, 2);
    actor_expect_acked(c, pub, 2, true, 15000);
    const struct world_node *n = &s->world->nodes[SECOND];
    for (uint32_t i = 0; i < n->shards; i++)
        noted += node_shard(n->node, i)->parcels.got.log.n;
    if (noted > 2 * next)
        stage_fail(s, "of %u messages %llu notes were made", next, (unsigned long long)noted);
}

/* A client has had messages of a node that owes them to another one, where somebody else wants them. It goes
 * there while both are parted, and the node starts anew or not. */
static void had_where_it_was_published(struct stage *s)
{
    struct actor *c = actor_new(s, "c"), *other = actor_new(s, "other"), *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(c, FIRST, false);
    actor_subscribe(c, "t", 2);
    actor_connect(other, SECOND, false);
    actor_subscribe(other, "t", 2);
    actor_connect(pub, FIRST, false);
    stage_run(s, 500);
    world_cut_link(s->world, FIRST, SECOND);
    publish_every(10, pub, &next, 2, 200);
    stage_run(s, 500);
    if (world_chance(s->world, 50)) {
        world_down(s->world, FIRST);
        stage_run(s, 500);
        world_up(s->world, FIRST, WORLD_SAME_ADDRESS);
    }
    stage_run(s, world_random(s->world, 3000));
    actor_connect(c, SECOND, false);
    actor_subscribe(c, "t", 2);
    stage_run(s, world_random(s->world, 1000));
    world_heal(s->world);
    stage_whole(s);
    actor_expect_acked(c, pub, 2, false, 15000);
    actor_expect_acked(other, pub, 2, true, 15000);
}

/* The client goes on before both copies have come whole. What was held aside for one of them comes along. */
static void wanted_elsewhere_while_both_come(struct stage *s)
{
    struct actor *pub = actor_new(s, "pub");
    uint32_t next = 0;
    actor_connect(pub, (uint32_t)world_random(s->world, 3), false);
    struct actor *c = with_two_sessions(s, "c", pub, &next, 1, ENDS);
    uint32_t slow = world_random(s->world, 2) ? FIRST : SECOND;
    s->world->slow_ms[THIRD][slow] = 300;
    actor_connect(c, THIRD, false);
    publish_every(10, pub, &next, 1, world_random(s->world, 100));
    actor_connect_begin(c, slow, false);
    publish_every(10, pub, &next, 1, 2000);
    s->world->slow_ms[THIRD][slow] = 0;
    world_heal(s->world);
    publish_every(10, pub, &next, 1, 2000);
    stage_whole(s);
    if (!c->is_online)
        actor_connect(c, c->node, false);
    actor_expect_acked(c, pub, 1, false, 15000);
}

#define SCENARIO(name) \
    {                  \
#name, name    \
    }
static const struct scenario scenarios[] = {
    SCENARIO(looked_after_by_any_node),
    SCENARIO(beside_their_publisher_qos_1),
    SCENARIO(beside_their_publisher_qos_2),
    SCENARIO(published_at_the_newer_one_qos_1),
    SCENARIO(published_at_the_newer_one_qos_2),
    SCENARIO(published_at_the_older_one_qos_1),
    SCENARIO(published_at_the_older_one_qos_2),
    SCENARIO(online_at_both_qos_1),
    SCENARIO(online_at_both_qos_2),
    SCENARIO(wanted_elsewhere_while_both_come),
    SCENARIO(back_at_the_older_one_qos_1),
    SCENARIO(back_at_the_older_one_qos_2),
    SCENARIO(back_before_the_newer_one_is_known),
    SCENARIO(the_older_one_comes_first),
    SCENARIO(back_beside_an_older_one_qos_1),
    SCENARIO(back_beside_an_older_one_qos_2),
    SCENARIO(kept_for_a_connection_of_nobody),
    SCENARIO(back_with_ids_in_use),
    SCENARIO(had_where_it_was_published),
    SCENARIO(owed_to_both_places),
    SCENARIO(there_again_when_links_are_back),
    SCENARIO(had_is_noted_once),
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
