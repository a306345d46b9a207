/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>
#include <stdlib.h>

/* What must hold in a cluster, one named scenario after the other, each for some seeds: the same as the
 * end-to-end tests show with real processes. */

static void pair_make(struct stage *s, uint32_t pub_node, uint32_t sub_node, unsigned qos, struct actor **pub,
                      struct actor **sub)
{
    *pub = actor_new_local(s, "pub");
    *sub = actor_new_local(s, "sub");
    actor_connect(*pub, pub_node, true);
    actor_connect(*sub, sub_node, true);
    actor_subscribe(*sub, "t", qos);
}

/* ---- messages ------------------------------------------------------------------------------------- */

static void qos_across_nodes(struct stage *s, unsigned qos)
{
    struct actor *pub, *sub;
    uint32_t next = 0;
    pair_make(s, 0, 2, qos, &pub, &sub);
    publish_all(pub, "t", &next, 100, qos);
    actor_expect_all(sub, 100, 10000);
}

static void qos_1(struct stage *s)
{
    qos_across_nodes(s, 1);
}
static void qos_2(struct stage *s)
{
    qos_across_nodes(s, 2);
}

/* Answers are waited for by entry of a frame: here for the first one alone, and then the other node is gone.
 */
static void one_answer_of_many(struct stage *s)
{
    struct actor *pub, *sub, *later = actor_new_local(s, "later"), *reader = actor_new_local(s, "reader");
    uint32_t next = 0;
    pair_make(s, 0, 2, 1, &pub, &sub);
    actor_publish(pub, "t", 0, 1);
    for (uint32_t i = 1; i < 200; i++)
        actor_publish(pub, "t", i, 0);
    while (!mesh_counter(s->world->nodes[0].mesh, MC_FORWARDED))
        stage_turn(s);
    world_crash(s->world, 2, 1);
    stage_whole(s);
    stage_run(s, 1000);
    if (pub->acked_n != 1)
        stage_fail(s, "%u acknowledged of 1", pub->acked_n);
    actor_connect(reader, 2, true);
    actor_subscribe(reader, "t", 1);
    actor_connect(later, 0, true);
    publish_all(later, "t", &next, 20, 1);
    actor_expect_all(reader, 20, 10000);
}

static void order_over_broken_links(struct stage *s)
{
    struct actor *pub, *sub;
    uint32_t next = 0;
    pair_make(s, 0, 2, 2, &pub, &sub);
    for (unsigned k = 0; k < 5; k++) {
        publish_all(pub, "t", &next, 20 * k + 10, 2);
        publish_on(pub, "t", &next, 20 * k + 20, 2);
        stage_run(s, world_random(s->world, 20));
        world_break(s->world, 0, 2);
        stage_whole(s);
    }
    publish_all(pub, "t", &next, 100, 2);
    actor_expect_all(sub, 100, 20000);
}

static void only_where_it_matches(struct stage *s)
{
    struct actor *pub, *sub;
    uint32_t next = 0;
    pair_make(s, 0, 1, 1, &pub, &sub);
    publish_all(pub, "t", &next, 50, 1);
    actor_expect_all(sub, 50, 10000);
    if (mesh_counter(s->world->nodes[2].mesh, MC_FORWARD_RECEIVED) != 0)
        stage_fail(s, "a node without a subscriber was sent messages");
}

/* ---- sessions ------------------------------------------------------------------------------------- */

static void takeover_during_traffic(struct stage *s)
{
    struct actor *pub = publisher_at(s, 0), *sub = subscriber_at(s, 0, 2);
    uint32_t next = 0;
    for (unsigned hop = 1; hop <= 5; hop++) {
        publish_on(pub, "t", &next, 40 * hop, 2);
        stage_run(s, world_random(s->world, 60));
        publish_on(pub, "t", &next, 40 * hop, 2);
        actor_connect(sub, hop % 3, false);
        if (!sub->session_present)
            stage_fail(s, "the session was not found on hop %u", hop);
    }
    publish_all(pub, "t", &next, 200, 2);
    actor_expect_all(sub, 200, 20000);
}

static bool is_one(void *arg)
{
    struct actor **two = arg;
    return (two[0]->pipe != NULL) + (two[1]->pipe != NULL) == 1;
}

static void two_connects_at_once(struct stage *s)
{
    struct actor *two[2] = {actor_new(s, "same"), actor_new(s, "same")};
    two[0]->is_local = two[1]->is_local = world_chance(s->world, 50);
    actor_connect_begin(two[0], 0, false);
    stage_run(s, world_random(s->world, 10));
    actor_connect_begin(two[1], 1, false);
    stage_until(s, is_one, two, 10000, "exactly one connection");
    stage_run(s, 2000);
    if (!is_one(two))
        stage_fail(s, "not one connection in the end");
}

/* A clean client is connected to one node, and its id is used at another one that has just lost the arbiter.
 */
static void taken_over_without_the_arbiter(struct stage *s)
{
    for (uint32_t i = 0; i < 4; i++) {
        char id[8];
        snprintf(id, sizeof id, "c%u", i);
        struct actor *two[2] = {actor_new_local(s, id), actor_new_local(s, id)};
        actor_connect(two[0], 0, true);
        world_cut_link(s->world, 1, 2);
        actor_connect(two[1], 1, true);
        stage_run(s, 100);
        if (two[0]->pipe)
            stage_fail(s, "%s has two connections", id);
        nodes_heal(s);
    }
}

/* ---- shared subscriptions ------------------------------------------------------------------------- */

static void a_members_node_dies(struct stage *s)
{
    struct actor *pub = actor_new_local(s, "pub"), *near = actor_new_local(s, "near"),
                 *far = actor_new_local(s, "far");
    uint32_t next = 0, count[300] = {0};
    actor_connect(pub, 0, true);
    actor_connect(near, 1, true);
    actor_connect(far, 2, true);
    actor_subscribe(near, "$share/g/t", 1);
    actor_subscribe(far, "$share/g/t", 1);
    publish_all(pub, "t", &next, 100, 1);
    publish_on(pub, "t", &next, 200, 1);
    stage_run(s, world_random(s->world, 30));
    uint32_t before = far->got_n;
    world_down(s->world, 2);
    publish_all(pub, "t", &next, 200, 1);
    stage_run(s, 3000);
    for (uint32_t i = 0; i < near->got_n; i++)
        count[near->got[i]]++;
    for (uint32_t i = 0; i < far->got_n; i++)
        count[far->got[i]]++;
    /* What the dead node had on its way to its member's socket is lost with it. */
    uint32_t lost = 0;
    for (uint32_t i = 0; i < 200; i++)
        lost += count[i] == 0;
    if (lost > PUB_WINDOW || !before)
        stage_fail(s, "%u of 200 reached nobody, %u before the death", lost, before);
}

/* ---- partitions ----------------------------------------------------------------------------------- */

static void retained_from_both_sides(struct stage *s)
{
    struct actor *a = actor_new_local(s, "a"), *b = actor_new_local(s, "b"),
                 *reader = actor_new_local(s, "reader");
    actor_connect(a, 0, true);
    actor_connect(b, 2, true);
    actor_retain(a, "r/deleted", "before");
    actor_retain(a, "r/changed", "before");
    stage_run(s, 1000);
    node_part(s, 2);
    actor_retain(a, "r/changed", "older");
    actor_retain(a, "r/deleted", "older");
    stage_run(s, 1000);
    actor_retain(b, "r/changed", "newer");
    actor_retain(b, "r/deleted", "");
    stage_run(s, 1000);
    nodes_heal(s);
    const char *differs = retained_disagreement(s->world);
    if (differs)
        stage_fail(s, "%s", differs);
    actor_connect(reader, 0, true);
    actor_subscribe(reader, "r/#", 0);
    stage_run(s, 500);
    if (reader->got_n != 1 || strcmp(reader->last_topic, "r/changed") != 0 ||
        strcmp(reader->last_payload, "newer") != 0)
        stage_fail(s, "node 0 has %u retained messages, the last %s \"%s\"", reader->got_n,
                   reader->last_topic, reader->last_payload);
}

/* ---- slow peers ----------------------------------------------------------------------------------- */

static void suback_waits_for_nobody_for_ever(struct stage *s)
{
    struct actor *c = actor_new_local(s, "c");
    actor_connect(c, 0, true);
    world_stall(s->world, 2, 1200);
    uint64_t start = world_now_ms(s->world);
    actor_subscribe(c, "t", 1);
    uint64_t took = world_now_ms(s->world) - start;
    if (took < 200 || took > 600) /* 250 ms, and the way */
        stage_fail(s, "SUBACK after %llu ms", (unsigned long long)took);
}

static void a_peer_that_does_not_read(struct stage *s)
{
    struct actor *pub, *sub, *near = actor_new_local(s, "near");
    uint32_t next = 0;
    pair_make(s, 0, 2, 1, &pub, &sub);
    actor_connect(near, 0, true);
    actor_subscribe(near, "near", 0);
    world_stall(s->world, 2, 1400); /* less than a link may be silent */
    for (uint32_t i = 0; i < 12000; i++)
        actor_publish(pub, "t", i, 0);
    for (uint32_t i = 0; i < 100; i++)
        actor_publish(pub, "near", i, 0);
    stage_run(s, 1200);
    if (near->got_n != 100)
        stage_fail(s, "a subscriber of the own node got %u of 100 meanwhile", near->got_n);
    stage_run(s, 5000);
    uint64_t dropped = world_counter(s->world, "messages.dropped.link_full") +
                       world_counter(s->world, "messages.dropped.slow_reader");
    if (sub->got_n + dropped < 12000)
        stage_fail(s, "%u came and %llu were counted as dropped, of 12000", sub->got_n,
                   (unsigned long long)dropped);
    sub->got_n = 0;
    publish_all(pub, "t", &next, 50, 1);
    actor_expect_all(sub, 50, 10000);
}

/* They are spread over the shards of their node. */
static void all_clean_subscribers_of_a_peer_get_it(struct stage *s)
{
    enum { WATCHERS = 6 };
    struct actor *pub = actor_new_local(s, "pub"), *watchers[WATCHERS];
    uint32_t next = 0;
    actor_connect(pub, 0, true);
    for (uint32_t i = 0; i < WATCHERS; i++) {
        char id[8];
        snprintf(id, sizeof id, "w%u", i);
        watchers[i] = actor_new_local(s, id);
        actor_connect(watchers[i], 1, true);
        actor_subscribe(watchers[i], "t", 1);
    }
    publish_all(pub, "t", &next, FEW, 1);
    stage_run(s, 1000);
    for (uint32_t i = 0; i < WATCHERS; i++)
        if (watchers[i]->got_n != FEW)
            stage_fail(s, "watcher %u has %u of %u messages", i, watchers[i]->got_n, next);
}

static const struct scenario scenarios[] = {
    {"all_clean_subscribers_of_a_peer_get_it", all_clean_subscribers_of_a_peer_get_it, 3},
    {"qos_1", qos_1, 3},
    {"qos_2", qos_2, 3},
    {"one_answer_of_many", one_answer_of_many, 3},
    {"order_over_broken_links", order_over_broken_links, 3},
    {"only_where_it_matches", only_where_it_matches, 3},
    {"takeover_during_traffic", takeover_during_traffic, 3},
    {"two_connects_at_once", two_connects_at_once, 3},
    {"taken_over_without_the_arbiter", taken_over_without_the_arbiter, 3},
    {"a_members_node_dies", a_members_node_dies, 3},
    {"retained_from_both_sides", retained_from_both_sides, 3},
    {"suback_waits_for_nobody_for_ever", suback_waits_for_nobody_for_ever, 3},
    {"a_peer_that_does_not_read", a_peer_that_does_not_read, 3},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
