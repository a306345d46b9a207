/* SPDX-License-Identifier: Apache-2.0 */
/* Work queues on the first node of a cluster, before and during its first join. */
#include <stdio.h>

#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

enum { JOBS = 100, JOIN_MS = 3000, DELIVERY_MS = 20000 };

static char subscription[32]; /* the group's name varies, and so the partition and shard of its backlog */

/* Node 0 is alone, and has a group with one offline worker. Returns that worker. */
static struct actor *group_begin(struct stage *s)
{
    struct world *w = s->world;
    const enum share_strategy strategy = world_chance(w, 50) ? SHARE_HASH_TOPIC : SHARE_ROUND_ROBIN;
    for (uint32_t i = 0; i < w->nodes_n; i++)
        w->nodes[i].settings.share_strategy = strategy;
    snprintf(subscription, sizeof subscription, "$share/g%u/t", (unsigned)world_random(w, 1000));
    world_set_first_alone(w);
    struct actor *away = actor_new(s, "away");
    actor_connect(away, 0, true);
    actor_subscribe(away, subscription, 2);
    actor_drop(away);
    stage_run(s, 100);
    return away;
}

static struct actor *new_worker(struct stage *s)
{
    struct actor *worker = actor_new_local(s, "new");
    actor_connect(worker, 0, true);
    actor_subscribe(worker, subscription, 2);
    return worker;
}

static void jobs_wait_for_a_new_worker(struct stage *s)
{
    uint32_t next = 0;
    group_begin(s);
    publish_all(publisher_at(s, 0), "t", &next, JOBS, 1 + (unsigned)world_random(s->world, 2));
    actor_expect_all(new_worker(s), next, DELIVERY_MS);
}

/* A slow disk keeps jobs between the backlog and the worker until the partitions have leaders. */
static void jobs_flow_through_the_join(struct stage *s)
{
    uint32_t next = 0;
    struct actor *worker = group_begin(s), *pub = actor_new_local(s, "pub");
    actor_connect(pub, 0, true);
    publish_all(pub, "t", &next, JOBS, 2);
    if (world_chance(s->world, 50))
        worker = new_worker(s);
    else
        actor_connect(worker, 0, false);
    publish_every(5, pub, &next, 2, world_random(s->world, 100));
    const uint32_t commit_ms = s->world->commit_ms;
    s->world->commit_ms = world_chance(s->world, 70) ? JOIN_MS / 2 : commit_ms;
    world_set_founded(s->world, true);
    publish_every(20, pub, &next, 2, JOIN_MS);
    s->world->commit_ms = commit_ms;
    publish_every(20, pub, &next, 2, JOIN_MS);
    if (!worker->is_local) {
        actor_drop(worker);
        actor_connect(worker, 1, false);
    }
    /* Leaders are spread after the founding. A job without a key that is on its way then loses its place. */
    if (worker->is_local && s->world->nodes[0].settings.share_strategy != SHARE_HASH_TOPIC)
        actor_expect_acked(worker, pub, 2, false, DELIVERY_MS);
    else
        actor_expect_all(worker, next, DELIVERY_MS);
}

static void jobs_wait_behind_a_resumed_window(struct stage *s)
{
    uint32_t next = 0;
    struct actor *worker = group_begin(s);
    worker->is_deaf = true;
    actor_connect(worker, 0, false);
    publish_all(publisher_at(s, 0), "t", &next, JOBS, 2);
    world_set_founded(s->world, true);
    stage_run(s, JOIN_MS);
    actor_drop(worker);
    actor_connect(worker, 1, false);
    stage_run(s, 500);
    actor_drop(worker);
    worker->is_deaf = false;
    actor_connect(worker, 1, false);
    actor_expect_all(worker, next, DELIVERY_MS);
}

static void kill_within(struct stage *s, struct actor *worker, uint32_t ms)
{
    stage_run(s, world_random(s->world, ms));
    world_kill(s->world, 0);
    actor_drop(worker);
    world_up(s->world, 0, WORLD_SAME_ADDRESS);
    stage_whole(s);
    actor_connect(worker, 0, false);
}

/* As on a single node, a restart may reorder the QoS 2 jobs that were on their way to the worker. */
static void jobs_outlive_kills_around_the_join(struct stage *s)
{
    uint32_t next = 0;
    struct actor *worker = group_begin(s), *pub = publisher_at(s, 0);
    publish_all(pub, "t", &next, 3 * JOBS, 2);
    actor_drop(pub);
    actor_connect(worker, 0, false);
    kill_within(s, worker, 50);
    kill_within(s, worker, 50);
    stage_run(s, world_random(s->world, 50));
    world_set_founded(s->world, true);
    kill_within(s, worker, JOIN_MS / 2);
    actor_expect_acked(worker, pub, 2, false, DELIVERY_MS);
}

static const struct scenario scenarios[] = {
    {"jobs_wait_for_a_new_worker", jobs_wait_for_a_new_worker, 2 + UNFOUNDED},
    {"jobs_flow_through_the_join", jobs_flow_through_the_join, 2 + UNFOUNDED},
    {"jobs_wait_behind_a_resumed_window", jobs_wait_behind_a_resumed_window, 2 + UNFOUNDED},
    {"jobs_outlive_kills_around_the_join", jobs_outlive_kills_around_the_join, 2 + UNFOUNDED},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
