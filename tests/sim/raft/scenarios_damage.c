/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/scenario.h"

#include "cluster/raft/group.h"

/* Stories of damaged disks. Nobody writes while the damage is made and found, so no batch hides it. */

/* Three nodes at rest, with most of their rows. */
static void filled_cluster(uint64_t seed, uint32_t groups)
{
    cluster(seed, 3, groups);
    world_run(3000);
    rest_verify();
    world.write_ms = 0;
}

/* Damages the row that is the nth of group 0. */
static void row_damage(struct node *n, uint32_t nth, enum flaw_kind kind)
{
    uint8_t room[STORE_KEY_MAX];
    const uint64_t *rows = oracle_rows(serial_at(n));
    for (uint32_t row = 0; row < WRITER_TABLES * WRITER_KEYS; row++) {
        if (!rows[row] || nth--)
            continue;
        const struct bytes key = writer_key(room, disk_group(n->disk, 0).copy, row);
        EXPECT(flaw_add(n->disk, kind, ROWS_TABLE, key, key));
        return;
    }
    fail("the group has too few rows");
}

static enum flaw_kind any_kind(void)
{
    return (enum flaw_kind)random_below(FLAW_KINDS);
}

static void repair_verify(uint64_t lost, uint64_t disks_lost)
{
    world.scrub.rate = SCRUB_RATE;
    rest_verify();
    EXPECT(world.lost == lost && world.disks_lost == disks_lost);
    world.write_ms = 20;
    commits_await(10000);
}

static void three_damaged_copies_survive_a_lost_disk(uint64_t seed)
{
    filled_cluster(seed, 2);
    for (uint32_t i = 0; i < 3; i++)
        row_damage(NODE(i), 2 * i, any_kind());
    wipe(NODE(random_below(3)), 100);
    repair_verify(0, 1);
}

static void two_damaged_copies_repair_each_other_while_the_third_is_down(uint64_t seed)
{
    filled_cluster(seed, 1);
    world.needs_all_rows = true;
    row_damage(NODE(0), 1, any_kind());
    row_damage(NODE(1), 3 + random_below(2), any_kind());
    node_die(NODE(2), DEATH_POWER, UINT64_MAX);
    world.scrub.rate = SCRUB_RATE;
    world_run(20000);
    EXPECT(!NODE(0)->disk->is_damaged && !NODE(1)->disk->is_damaged);
    start(2, 3);
    repair_verify(0, 0);
}

static void a_damaged_row_disturbs_no_other_group(uint64_t seed)
{
    filled_cluster(seed, 3);
    const uint64_t elections = world.elections, epoch = group_at(rest_leader(1), 1)->lead.epoch;
    row_damage(rest_leader(0), 1, FLAW_VALUE);
    repair_verify(0, 0);
    EXPECT(world.repaired == 1 && world.elections == elections);
    EXPECT(group_at(rest_leader(1), 1)->lead.epoch == epoch);
}

static void a_row_waits_for_the_member_that_is_down(uint64_t seed)
{
    filled_cluster(seed, 1);
    node_die(NODE(2), DEATH_KILL, UINT64_MAX);
    row_damage(NODE(0), 1, (enum flaw_kind)random_below(FLAW_PAGE));
    row_damage(NODE(1), 1, (enum flaw_kind)random_below(FLAW_PAGE));
    world.scrub.rate = SCRUB_RATE;
    world_run(40000);
    EXPECT(!world.lost && rest_leader(0) && NODE(0)->disk->is_damaged);
    start(2, 3);
    repair_verify(0, 0);
}

static void a_row_without_a_good_copy_is_given_up_once(uint64_t seed)
{
    filled_cluster(seed, 1);
    const enum flaw_kind kind = any_kind();
    for (uint32_t i = 0; i < 3; i++)
        row_damage(NODE(i), 2, kind);
    repair_verify(kind >= FLAW_PAGE ? 1 : 3, 0); /* each node reports a row, but only the leader a page */
    EXPECT(__builtin_popcount(world.lost_rows[0]) == 1);
}

static const char *recovered(void)
{
    operator_recover(NODE(0));
    return rest_leader(0) ? NULL : "the group is not recovered";
}

static void the_last_copy_loses_only_its_damaged_row(uint64_t seed)
{
    filled_cluster(seed, 1);
    row_damage(NODE(0), 2, any_kind());
    wipe(NODE(1), 100);
    wipe(NODE(2), 100);
    world_run(1000);
    world_await(recovered, 30000);
    repair_verify(1, 2);
    EXPECT(__builtin_popcount(world.lost_rows[0]) == 1);
}

static void read_errors_that_pass_discard_nothing(uint64_t seed)
{
    filled_cluster(seed, 2);
    world.scrub.rate = SCRUB_RATE;
    for (uint32_t i = 0; i < 3; i++)
        disk_unreadable_set(NODE(i)->disk, 1000 + random_below(15000));
    repair_verify(0, 0);
}

static void a_damaged_vote_is_read_from_its_duplicate(uint64_t seed)
{
    filled_cluster(seed, 1);
    for (uint32_t i = 0; i < 3; i++) {
        node_die(NODE(i), DEATH_POWER, 100);
        const struct bytes key = i ? bytes_of("g", 2) : bytes_str("n");
        EXPECT(flaw_add(NODE(i)->disk, (enum flaw_kind)random_below(FLAW_PAGE), RECORDS_TABLE, key, key));
    }
    repair_verify(0, 0);
}

static void a_store_that_has_lost_its_vote_is_set_aside(uint64_t seed)
{
    filled_cluster(seed, 1);
    node_die(NODE(0), DEATH_POWER, 100);
    EXPECT(flaw_add(NODE(0)->disk, FLAW_VALUE, RECORDS_TABLE, bytes_of("g", 2), bytes_of(NULL, 0)));
    EXPECT(flaw_add(NODE(0)->disk, FLAW_VALUE, RECORDS_TABLE, bytes_of("G", 2), bytes_of(NULL, 0)));
    NODE(0)->disk->may_be_set_aside = true;
    repair_verify(0, 1);
}

/* Stops a node whose disk has `count` entries that it has not applied, and returns the first one's index. */
static uint64_t unapplied_await(struct node *n, uint64_t count)
{
    world.write_ms = 5;
    for (uint64_t end = world.now_ms + 20000;; world_run(1)) {
        const struct group_record record = disk_group(n->disk, 0);
        EXPECT(world.now_ms < end);
        if (record.last_index < record.applied + count || n->batch)
            continue;
        node_die(n, DEATH_POWER, UINT64_MAX);
        return record.applied + 1;
    }
}

static void entry_damage(struct node *n, uint64_t index)
{
    uint8_t room[LOG_KEY_BYTES];
    const struct bytes key = group_log_key(room, disk_group(n->disk, 0).copy, index);
    EXPECT(flaw_add(n->disk, FLAW_VALUE, LOG_TABLE, key, key));
}

/* The leader and one follower have committed entries that the third voter lacks. */
static struct node *entries_on_two_disks(uint64_t seed, struct node **leader, struct node **third,
                                         uint64_t *first)
{
    filled_cluster(seed, 1);
    struct node *n = follower(0);
    *leader = rest_leader(0);
    *third = NODE(3 - n->number - (*leader)->number);
    node_die(*third, DEATH_KILL, UINT64_MAX);
    *first = unapplied_await(n, 3);
    node_die(*leader, DEATH_POWER, UINT64_MAX);
    return n;
}

static void a_voter_with_a_damaged_entry_elects_no_shorter_log(uint64_t seed)
{
    struct node *leader, *third;
    uint64_t first;
    struct node *n = entries_on_two_disks(seed, &leader, &third, &first);
    entry_damage(n, first);
    n->start_ms = third->start_ms = world.now_ms;
    world_run(10000);
    EXPECT(!rest_leader(0));
    leader->start_ms = world.now_ms;
    repair_verify(0, 0);
}

static void two_damaged_logs_repair_each_other(uint64_t seed)
{
    struct node *leader, *third;
    uint64_t first;
    struct node *n = entries_on_two_disks(seed, &leader, &third, &first);
    const uint64_t last = disk_group(leader->disk, 0).last_index;
    entry_damage(n, first);
    if (last > first && last <= disk_group(n->disk, 0).last_index)
        entry_damage(leader, last);
    node_disk_replace(third, disk_new());
    start(0, 3);
    repair_verify(0, 1);
}

/* The leader's copy of the entry is damaged too, after it has applied it. So the follower drops its entries.
 */
static void a_voter_keeps_its_promise_after_dropping_entries(uint64_t seed)
{
    struct node *leader, *third;
    uint64_t first;
    struct node *n = entries_on_two_disks(seed, &leader, &third, &first);
    entry_damage(n, first);
    const struct group_record led = disk_group(leader->disk, 0);
    if (led.applied < first || led.last_index < disk_group(n->disk, 0).last_index)
        return;
    entry_damage(leader, first);
    n->start_ms = leader->start_ms = world.now_ms;
    for (uint64_t end = world.now_ms + 10000; !disk_group(n->disk, 0).promised.term; world_run(1))
        EXPECT(world.now_ms < end);
    node_die(leader, DEATH_POWER, UINT64_MAX);
    third->start_ms = world.now_ms;
    world_run(10000);
    EXPECT(!rest_leader(0));
    leader->start_ms = world.now_ms;
    repair_verify(0, 0);
}

const struct scenario scenarios_damage[] = {
    SCENARIO(three_damaged_copies_survive_a_lost_disk),
    SCENARIO(two_damaged_copies_repair_each_other_while_the_third_is_down),
    SCENARIO(a_damaged_row_disturbs_no_other_group),
    SCENARIO(a_row_waits_for_the_member_that_is_down),
    SCENARIO(a_row_without_a_good_copy_is_given_up_once),
    SCENARIO(the_last_copy_loses_only_its_damaged_row),
    SCENARIO(read_errors_that_pass_discard_nothing),
    SCENARIO(a_damaged_vote_is_read_from_its_duplicate),
    SCENARIO(a_store_that_has_lost_its_vote_is_set_aside),
    SCENARIO(a_voter_with_a_damaged_entry_elects_no_shorter_log),
    SCENARIO(two_damaged_logs_repair_each_other),
    SCENARIO(a_voter_keeps_its_promise_after_dropping_entries),
    {NULL, NULL},
};
