/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/state.h"
#include "node/core/shard_i.h"
#include "tests/sim/scenario.h"
#include "tests/sim/world_i.h"

/* Node 0 starts without a quorum. Each shared subscription gets what that node acknowledges, also one that is
 * newer than its disk. */

enum { WAIT_MS = 30000, KEPT = 30, SOME_MS = 40 };

static struct actor *worker_away(struct stage *s, const char *id, const char *filter)
{
    struct actor *worker = actor_new(s, id);
    actor_connect(worker, 1, false);
    actor_subscribe(worker, filter, 2);
    stage_run(s, 1000);
    actor_drop(worker);
    stage_run(s, 500);
    return worker;
}

static bool serves_alone(void *world)
{
    const struct world_node *n = &((const struct world *)world)->nodes[0];
    for (uint32_t i = 0; i < n->shards; i++)
        if (__builtin_popcountll(node_shard(n->node, i)->partitions->outage.is_local) < WORLD_PARTITIONS)
            return false;
    return true;
}

/* Node 0 is down while the returned worker subscribes, and then it alone is up. */
static struct actor *unknown_worker(struct stage *s, const char *filter)
{
    s->world->serves = true;
    world_down(s->world, 0);
    stage_run(s, 3000);
    struct actor *worker = worker_away(s, "unknown", filter);
    world_down(s->world, 1);
    world_down(s->world, 2);
    world_up(s->world, 0, WORLD_SAME_ADDRESS);
    stage_until(s, serves_alone, s->world, 2 * WAIT_MS, "node 0 serves alone");
    return worker;
}

static struct actor *clean_publisher(struct stage *s)
{
    struct actor *pub = actor_new_local(s, "pub");
    actor_connect(pub, 0, true);
    return pub;
}

static void others_start(struct stage *s)
{
    world_up(s->world, 1, WORLD_SAME_ADDRESS);
    world_up(s->world, 2, WORLD_SAME_ADDRESS);
}

static void gets_each_once(struct actor *worker, const struct actor *pub)
{
    stage_whole(worker->stage);
    stage_run(worker->stage, 3000);
    actor_connect(worker, 1, false);
    actor_expect_acked(worker, pub, 2, true, WAIT_MS);
}

static void nothing_is_kept(struct stage *s)
{
    const struct world_node *n = &s->world->nodes[0];
    const char *left = world_left_over(s->world);
    if (left)
        stage_fail(s, "%s", left);
    for (uint32_t i = 0; i < n->shards; i++)
        if (node_shard(n->node, i)->partitions->local.bytes)
            stage_fail(s, "shard %u still counts kept messages", i);
}

/* The publisher goes on while the partitions get their leaders, and no job overtakes a kept one. */
static void kept_then_published(struct stage *s, const char *filter)
{
    struct actor *known = worker_away(s, "known", "$share/old/t"), *unknown = unknown_worker(s, filter);
    struct actor *pub = clean_publisher(s);
    uint32_t next = 0;
    publish_all(pub, "t", &next, KEPT, 2);
    s->world->nodes[0].node->conf.partitions.slice_size = 1 + (uint32_t)world_random(s->world, KEPT);
    others_start(s);
    publish_every(10, pub, &next, 2, 4000);
    gets_each_once(unknown, pub);
    gets_each_once(known, pub);
    nothing_is_kept(s);
}

static void an_unknown_group_gets_kept_jobs(struct stage *s)
{
    kept_then_published(s, "$share/new/#");
}

static void an_unknown_exclusive_subscriber_gets_kept_messages(struct stage *s)
{
    for (uint32_t i = 0; i < world_nodes(s->world); i++)
        s->world->nodes[i].settings.exclusive_available = true;
    kept_then_published(s, "$exclusive/t");
}

static bool knows_a_partition(void *world)
{
    const struct node *n = ((const struct world *)world)->nodes[0].node;
    return __builtin_popcountll(n->peers.partitions_unknown) < WORLD_PARTITIONS;
}

/* The first crash changes the number of shards. The second one comes while the jobs go to their groups. */
static void kept_jobs_outlive_crashes(struct stage *s)
{
    struct actor *known = worker_away(s, "known", "$share/old/t");
    struct actor *unknown = unknown_worker(s, "$share/new/t"), *pub = clean_publisher(s);
    const uint32_t shards = 1 + (uint32_t)world_random(s->world, 3);
    uint32_t next = 0;
    publish_all(pub, "t", &next, KEPT, 2);
    world_crash(s->world, 0, shards);
    s->world->nodes[0].node->conf.partitions.slice_size = FEW;
    others_start(s);
    stage_until(s, knows_a_partition, s->world, WAIT_MS, "the routes of a partition");
    stage_run(s, world_random(s->world, 10 * SOME_MS));
    world_crash(s->world, 0, shards);
    gets_each_once(unknown, pub);
    gets_each_once(known, pub);
    nothing_is_kept(s);
}

/* The group's stored member does not get the jobs that a clean member has done. */
static void a_job_that_is_done_is_not_kept(struct stage *s)
{
    struct actor *unknown = unknown_worker(s, "$share/new/t"), *pub = clean_publisher(s);
    struct actor *local = actor_new_local(s, "local");
    uint32_t next = 0;
    actor_connect(local, 0, true);
    actor_subscribe(local, "$share/new/t", 2);
    publish_all(pub, "t", &next, KEPT, 2);
    actor_expect_all(local, next, WAIT_MS);
    others_start(s);
    stage_whole(s);
    actor_connect(unknown, 1, false);
    stage_run(s, 5000);
    if (unknown->got_n || local->got_n != next)
        stage_fail(s, "%u jobs came twice", unknown->got_n + local->got_n - next);
    nothing_is_kept(s);
}

static void an_unknown_group_gets_a_will(struct stage *s)
{
    struct actor *device = actor_new_local(s, "device");
    device->will_topic = "t";
    actor_connect(device, 0, true);
    world_cut_link(s->world, 0, 1);
    world_cut_link(s->world, 0, 2);
    struct actor *unknown = unknown_worker(s, "$share/new/t");
    stage_run(s, 8000);
    world_heal(s->world);
    others_start(s);
    stage_whole(s);
    actor_connect(unknown, 1, false);
    stage_run(s, 5000);
    if (!unknown->got_n)
        stage_fail(s, "the will has not come");
}

static const struct scenario scenarios[] = {
    {"an_unknown_group_gets_kept_jobs", an_unknown_group_gets_kept_jobs, 3},
    {"an_unknown_exclusive_subscriber_gets_kept_messages", an_unknown_exclusive_subscriber_gets_kept_messages,
     3},
    {"kept_jobs_outlive_crashes", kept_jobs_outlive_crashes, 3},
    {"a_job_that_is_done_is_not_kept", a_job_that_is_done_is_not_kept, 3},
    {"an_unknown_group_gets_a_will", an_unknown_group_gets_a_will, 3},
};

int main(int argc, char **argv)
{
    return scenarios_main(scenarios, sizeof scenarios / sizeof scenarios[0], argc, argv);
}
