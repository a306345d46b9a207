/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/scenario.h"

/* Takes snapshots of the first nodes, each at a later moment. */
static void snapshots_take(uint32_t count, enum snapshot_kind kind)
{
    for (uint32_t i = 0; i < count; i++) {
        while (NODE(i)->batch)
            world_run(1);
        snapshot_take(NODE(i), kind);
        commits_await(5000);
        world_run(300);
    }
}

static void snapshots_restore(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        snapshot_restore(NODE(i), random_below(3000));
    NODE(world.nodes_n - 1)->disk->is_restored = false; /* the newest disk must stay in use */
}

/* The oracle checks that each recovery has kept all that any copy has. */
static void recovery_await(void)
{
    uint64_t reported = 0;
    commits_await(20000);
    rest_verify();
    for (uint32_t i = 0; i < world.nodes_n; i++)
        reported |= multiraft_rolled_back(NODE(i)->raft);
    EXPECT(reported == (1u << world.conf.groups) - 1);
}

static void operator_await(void)
{
    world_run(15000);
    EXPECT(!rest_leader(0) && !world.recoveries);
    EXPECT(operator_recover(NODE(0)) == 1);
    commits_await(5000);
    rest_verify();
}

/* Of five nodes, some groups have only stale voters. */
static void a_cluster_starts_from_snapshots_through_crashes(uint64_t seed)
{
    cluster(seed, seed % 2 ? 3 : 5, 4);
    snapshots_take(world.nodes_n, SNAPSHOT_OF_DISK);
    snapshots_restore(world.nodes_n);
    for (int i = 0; i < 3; i++) {
        world_run(random_below(4000));
        node_die(NODE(random_below(world.nodes_n)), DEATH_POWER, 200);
    }
    recovery_await();
}

static void a_cluster_starts_from_copies_of_stopped_nodes(uint64_t seed)
{
    cluster(seed, 3, 1);
    for (uint32_t i = 0; i < 3; i++) {
        node_die(NODE(i), DEATH_KILL, 0);
        snapshot_take(NODE(i), SNAPSHOT_OF_DISK);
        world_run(2000);
    }
    snapshots_restore(3);
    recovery_await();
}

static void a_snapshot_outranks_a_living_voter_that_has_lagged(uint64_t seed)
{
    cluster(seed, 5, 1);
    struct node *lagging = follower(0);
    world.conf.dead_ms = rest_leader(0)->raft->conf.dead_ms = 60000;
    node_die(lagging, DEATH_KILL, UINT64_MAX);
    commits_await(2000);
    const uint32_t acked = serial_at(rest_leader(0));
    snapshots_take(5, SNAPSHOT_OF_DISK);
    world.write_ms = 0;
    for (uint32_t i = 0; i < 5; i++) {
        if (NODE(i) != lagging && group_at(NODE(i), 0)->log.copy)
            snapshot_restore(NODE(i), 0);
    }
    EXPECT(serial_at(lagging) < acked);
    lagging->start_ms = world.now_ms;
    rest_verify();
    EXPECT(world.recoveries == 1 && serial_at(lagging) >= acked);
}

/* Two snapshots of one moment serve while the third node is cut off. Their logs must not replace its own. */
static void snapshots_that_have_served_need_an_order(uint64_t seed)
{
    cluster(seed, 3, 1);
    world.write_ms = 0;
    snapshot_take(NODE(0), SNAPSHOT_OF_DISK);
    snapshot_take(NODE(1), SNAPSHOT_OF_DISK);
    for (int i = 0; i < 150; i++, world_run(100))
        NODE(0)->raft->is_dirty = NODE(1)->raft->is_dirty = true;
    net_partition(3, 60000);
    snapshots_restore(2);
    world.write_ms = 20;
    rise_await(&world.acked[0]);
    for (uint32_t i = 0; seed % 2 && i < 2; i++)
        node_die(NODE(i), DEATH_KILL, 0);
    net_partition(3, 0);
    operator_await();
}

static void snapshots_wait_for_a_member_that_has_joined_between_them(uint64_t seed)
{
    cluster(seed, 3, 4);
    snapshots_take(2, SNAPSHOT_OF_DISK);
    node_add();
    settle();
    snapshot_take(NODE(2), SNAPSHOT_OF_DISK);
    world_run(1000);
    node_die(NODE(3), DEATH_POWER, 12000);
    snapshots_restore(3);
    world_run(11000);
    EXPECT(!world.recoveries);
    recovery_await();
}

static void a_snapshot_and_an_empty_disk_need_an_order(uint64_t seed)
{
    cluster(seed, 3, 1);
    snapshots_take(1, SNAPSHOT_OF_DISK);
    snapshots_restore(1);
    wipe(NODE(1), 0);
    operator_await();
}

static void snapshots_of_all_nodes_with_memory_need_an_order(uint64_t seed)
{
    cluster(seed, 3, 1);
    snapshots_take(2, SNAPSHOT_WITH_MEMORY);
    NODE(2)->stalled_until_ms = world.now_ms + random_below(3000); /* stands for the last snapshot */
    snapshots_restore(2);
    operator_await();
}

/* The node commits on its own until its generation is beyond what its peers have heard. */
static void a_snapshot_with_memory_is_noticed_however_much_it_commits(uint64_t seed)
{
    cluster(seed, 3, 1);
    snapshots_take(1, SNAPSHOT_WITH_MEMORY);
    const uint64_t id = NODE(0)->disk->id, generation = NODE(0)->raft->record.generation;
    net_partition(1, 60000);
    snapshot_restore(NODE(0), 0);
    for (; seed % 2 && NODE(0)->raft->record.generation <= generation; world_run(5))
        NODE(0)->raft->is_dirty = true;
    net_partition(1, 0);
    world_run(300);
    EXPECT(NODE(0)->disk->id != id);
    rest_verify();
    EXPECT(!world.recoveries);
}

static void a_late_frame_makes_no_node_stale(uint64_t seed)
{
    cluster(seed, 3, 1);
    const struct multiraft *from = NODE(0)->raft, *to = NODE(1)->raft;
    uint8_t packed[100];
    RaftFrame late = RAFT_FRAME__INIT;
    late.from = from->record.id;
    late.boot = from->boot;
    late.generation = late.contact_generation = from->contact_generation;
    late.to = to->record.id;
    late.to_boot = to->boot;
    late.to_generation = late.to_contact_generation = to->contact_generation;
    commits_await(2000);
    const struct bytes frame = bytes_of(packed, raft_frame__pack(&late, packed));
    EXPECT(multiraft_on_frame(NODE(1)->raft, NODE(0)->member, frame, world.now_ms));
    rest_verify();
    EXPECT(!world.disks_lost);
}

const struct scenario scenarios_snapshots[] = {
    SCENARIO(a_cluster_starts_from_snapshots_through_crashes),
    SCENARIO(a_cluster_starts_from_copies_of_stopped_nodes),
    SCENARIO(a_snapshot_outranks_a_living_voter_that_has_lagged),
    SCENARIO(snapshots_that_have_served_need_an_order),
    SCENARIO(snapshots_wait_for_a_member_that_has_joined_between_them),
    SCENARIO(a_snapshot_and_an_empty_disk_need_an_order),
    SCENARIO(snapshots_of_all_nodes_with_memory_need_an_order),
    SCENARIO(a_snapshot_with_memory_is_noticed_however_much_it_commits),
    SCENARIO(a_late_frame_makes_no_node_stale),
    {0},
};
