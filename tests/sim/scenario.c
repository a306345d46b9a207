/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/scenario.h"

#include "node/mesh/mesh_i.h"
#include "tests/sim/world_i.h"

#include <stdio.h>
#include <stdlib.h>

struct actor *publisher_at(struct stage *s, uint32_t node)
{
    struct actor *pub = actor_new(s, "pub");
    actor_connect(pub, node, false);
    return pub;
}

struct actor *subscriber_at(struct stage *s, uint32_t node, unsigned qos)
{
    struct actor *sub = actor_new(s, "sub");
    actor_connect(sub, node, false);
    actor_subscribe(sub, "t", qos);
    return sub;
}

void start_with_clock(struct stage *s, uint32_t node, int64_t ms)
{
    world_down(s->world, node);
    world_clock_jump(s->world, node, ms);
    world_up(s->world, node, WORLD_SAME_ADDRESS);
    stage_whole(s);
}

void publish_on(struct actor *pub, const char *topic, uint32_t *next, uint32_t until, unsigned qos)
{
    while (*next < until && *next - pub->acked_n - pub->refused_n < PUB_WINDOW)
        actor_publish(pub, topic, (*next)++, qos);
}

void publish_all(struct actor *pub, const char *topic, uint32_t *next, uint32_t until, unsigned qos)
{
    for (unsigned i = 0; i < 20000 && pub->acked_n + pub->refused_n < until; i++) {
        publish_on(pub, topic, next, until, qos);
        stage_turn(pub->stage);
    }
    if (pub->acked_n != until)
        stage_fail(pub->stage, "%u of %u were acknowledged, %u refused", pub->acked_n, until, pub->refused_n);
}

void publish_some(struct actor *pub, uint32_t *next, uint32_t n, unsigned qos)
{
    for (uint32_t end = *next + n; *next < end;)
        actor_publish(pub, "t", (*next)++, qos);
}

void publish_every(uint32_t pause_ms, struct actor *pub, uint32_t *next, unsigned qos, uint64_t ms)
{
    struct stage *s = pub->stage;
    for (uint64_t end = world_now_ms(s->world) + ms; world_now_ms(s->world) < end; stage_run(s, pause_ms))
        publish_on(pub, "t", next, *next + 1, qos);
}

void expect_retained(struct stage *s, const char *topic, const char *payload)
{
    for (uint32_t i = 0; i < world_nodes(s->world); i++) {
        struct actor *reader = actor_new(s, "reader");
        actor_connect(reader, i, true);
        actor_subscribe(reader, topic, 0);
        stage_run(s, 500);
        if (strcmp(reader->last_payload, payload) != 0)
            stage_fail(s, "node %u has retained \"%s\"", i, reader->last_payload);
        actor_drop(reader);
    }
}

void node_part(struct stage *s, uint32_t node)
{
    for (uint32_t i = 0; i < world_nodes(s->world); i++) {
        if (i == node)
            continue;
        world_cut(s->world, node, i);
        world_cut(s->world, i, node);
    }
    stage_run(s, 40000); /* until both sides think the other one dead */
}

void nodes_heal(struct stage *s)
{
    world_heal(s->world);
    stage_whole(s);
    stage_run(s, 15000);
}

static bool run(const struct scenario *c, uint64_t seed, bool is_traced)
{
    struct stage *s = stage_new(seed, c->nodes_n);
    if (is_traced)
        world_trace_live(s->world);
    c->run(s);
    bool kept = !s->verdict[0];
    if (!kept) {
        printf("%s, seed %llu: %s\nthe last lines:\n", c->name, (unsigned long long)seed, s->verdict);
        world_trace_print(s->world);
    }
    stage_free(s);
    return kept;
}

int scenarios_main(const struct scenario *v, size_t n, int argc, char **argv)
{
    unsigned failed = 0, ran = 0;
    uint64_t first = 1, last = SCENARIO_SEEDS;
    bool is_traced = false;
    if (argc > 3 && strcmp(argv[2], "--seeds") == 0) {
        last = strtoull(argv[3], NULL, 10);
    } else if (argc > 2) {
        first = last = strtoull(argv[2], NULL, 10);
        is_traced = argc > 3;
    }
    for (size_t i = 0; i < n; i++) {
        if (argc > 1 && strcmp(argv[1], v[i].name) != 0)
            continue;
        unsigned bad = 0;
        for (uint64_t seed = first; seed <= last && !bad; seed++, ran++)
            bad += !run(&v[i], seed, is_traced);
        printf("%s: %s\n", v[i].name, bad ? "FAILED" : "ok");
        failed += bad;
    }
    return failed || !ran;
}
