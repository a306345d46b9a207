/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/engine/ruleset.h"
#include "node/rules/engine/shard_rules.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

/* A message that a rule republishes survives a crash as the message that triggered it does. */

enum { ROUNDS = 12, SUBSCRIBERS = 5, CRASH_WITHIN_MS = 40, WAIT_MS = 30000 };

static void rule_install(struct stage *s, uint32_t node)
{
    static const char text[] = "{\"id\":\"copy\",\"sql\":\"SELECT * FROM \\\"in\\\"\","
                               "\"actions\":[{\"function\":\"republish\",\"args\":{\"topic\":\"out\"}}]}";
    const struct world_node *n = &s->world->nodes[node];
    char error[RULE_ERROR_MAX];
    struct rule *rule = rule_read(bytes_str(text), n->shards, NULL, error);
    CHECK(rule != NULL);
    for (uint32_t i = 0; i < n->shards; i++)
        rules_set(node_shard(n->node, i), ruleset_new(&rule, 1, 1, NULL, NULL, NULL));
    rule_unref(rule);
}

/* Installs the rule, and leaves offline sessions that subscribe to its topic. One of them is a worker. */
static void subscribers_create(struct stage *s, struct actor *subscribers[SUBSCRIBERS])
{
    for (uint32_t node = 0; node < world_nodes(s->world); node++)
        rule_install(s, node);
    for (uint32_t i = 0; i < SUBSCRIBERS; i++) {
        char id[8];
        snprintf(id, sizeof id, "sub%u", i);
        subscribers[i] = actor_new(s, id);
        actor_connect(subscribers[i], 0, false);
        actor_subscribe(subscribers[i], i ? "out" : "$share/g/out", 2);
        actor_drop(subscribers[i]);
    }
    stage_run(s, 1000);
}

static void all_crash_soon(struct stage *s)
{
    stage_run(s, world_random(s->world, CRASH_WITHIN_MS));
    for (uint32_t node = 0; node < world_nodes(s->world); node++) {
        world_crash(s->world, node, s->world->nodes[node].shards);
        rule_install(s, node);
    }
    stage_run(s, 5000);
}

static bool is_last_acked(void *actor)
{
    const struct actor *a = actor;
    return a->acked[a->number_of[a->next_id]];
}

static void republished_once(struct stage *s)
{
    struct actor *subscribers[SUBSCRIBERS], *pub = publisher_at(s, 0);
    subscribers_create(s, subscribers);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        actor_publish(pub, "in", round, 2);
        all_crash_soon(s);
        actor_connect(pub, 0, false);
        if (!is_last_acked(pub))
            actor_publish_again(pub, "in", 2);
        stage_until(s, is_last_acked, pub, WAIT_MS, "PUBREC");
    }
    for (uint32_t i = 0; i < SUBSCRIBERS; i++) {
        actor_connect(subscribers[i], 0, false);
        actor_expect_acked(subscribers[i], pub, 2, true, WAIT_MS);
    }
}

/* The publisher's session is clean, so its node serves it without the partitions. */
static void republished_by_a_node_that_is_cut_off(struct stage *s)
{
    struct actor *subscribers[SUBSCRIBERS], *pub = actor_new(s, "pub");
    uint32_t next = 0;
    subscribers_create(s, subscribers);
    pub->is_local = true;
    actor_connect(pub, 0, true);
    publish_all(pub, "in", &next, FEW, 1);
    world_cut_link(s->world, 0, 1);
    world_cut_link(s->world, 0, 2);
    for (uint32_t second = 0; second < 20; second++) {
        actor_publish(pub, "in", next++, 1 + second % 2);
        stage_run(s, 1000);
    }
    nodes_heal(s);
    for (uint32_t i = 0; i < SUBSCRIBERS; i++) {
        actor_connect(subscribers[i], 0, false);
        actor_expect_acked(subscribers[i], pub, 1, false, WAIT_MS);
    }
}

static bool has_message(void *actor)
{
    return ((const struct actor *)actor)->got_n > 0;
}

static void will_republished(struct stage *s)
{
    struct actor *subscribers[SUBSCRIBERS], *lamp = actor_new(s, "lamp");
    subscribers_create(s, subscribers);
    lamp->will_topic = "in";
    for (uint32_t round = 0; round < ROUNDS; round++) {
        lamp->is_local = round % 2;
        actor_connect(lamp, 0, true);
        stage_run(s, 200);
        actor_drop(lamp);
        all_crash_soon(s);
        for (uint32_t i = 0; i < SUBSCRIBERS; i++) {
            subscribers[i]->got_n = 0;
            actor_connect(subscribers[i], 0, false);
            stage_until(s, has_message, subscribers[i], WAIT_MS, "the republished will");
        }
        stage_run(s, 2000);
        for (uint32_t i = 0; i < SUBSCRIBERS; i++)
            actor_drop(subscribers[i]);
    }
}

static const struct scenario scenarios[] = {
    {"republished_once_in_a_cluster", republished_once, 3},
    {"republished_once_on_a_single_node", republished_once, 1},
    {"republished_by_a_node_that_is_cut_off", republished_by_a_node_that_is_cut_off, 3},
    {"will_republished_in_a_cluster", will_republished, 3},
    {"will_republished_on_a_single_node", will_republished, 1},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, array_len(scenarios), argc, argv);
}
