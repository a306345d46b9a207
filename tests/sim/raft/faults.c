/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/sim.h"

#include "proto/base/check.h"

/* One random run: faults of a random set of kinds, then all heals but one node, then all heals.
 *
 * In half of the runs a disk is lost only while every group has three whole copies. There the cluster must
 * come through without an operator. In the others disks are lost at any time, and an operator recovers what a
 * node reports as lost. Every 13th run ends with a restore of all nodes. */

enum { FAULTS_MS = 12000, HEAL_MS_MAX = 60000, HEAL_COMMITS_MAX = 100 };

static bool is_one_disk_at_a_time;

static struct node *any_member(void)
{
    struct node *n;
    do
        n = &world.nodes[random_below(world.nodes_n)];
    while (!n->is_member);
    return n;
}

/* Leaders have the most to lose. */
static struct node *victim(void)
{
    struct node *leader = rest_leader(random_below(world.conf.groups));
    return leader && random_below(2) ? leader : any_member();
}

/* Short, about a timeout, or long enough to be taken for dead. */
static uint64_t duration_ms(void)
{
    static const uint32_t limits[] = {100, 1000, 1000, 3000, 8000};
    return 1 + random_below(limits[random_below(array_len(limits))]);
}

static uint32_t members_staying(void)
{
    uint32_t count = 0;
    for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++)
        count += n->is_member && n->mode != MULTIRAFT_LEAVING;
    return count;
}

/* A backup is noticed by the nodes that have heard of later commits, so those stay until it is. */
static bool is_restore_pending(void)
{
    for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (n->disk->is_restored)
            return true;
    }
    return false;
}

static bool may_lose_disk(void)
{
    return !is_restore_pending() && (!is_one_disk_at_a_time || (members_staying() >= 3 && !rest_redundant()));
}

/* ---- the kinds of faults ---- */

static void kill_one(void)
{
    node_die(victim(), DEATH_KILL, duration_ms());
}

static void power_cut(void)
{
    node_die(victim(), DEATH_POWER, duration_ms());
}

static void power_cut_all(void)
{
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++)
        node_die(n, DEATH_POWER, random_below(1500));
}

static void stop_in_order(void)
{
    struct node *n = victim();
    if (n->raft && n->mode == MULTIRAFT_SERVING)
        node_set_mode(n, MULTIRAFT_STOPPING);
}

static void stall(void)
{
    struct node *n = victim();
    n->stalled_until_ms = world.now_ms + duration_ms();
    trace("n%u stalls for %u ms", n->number, (unsigned)(n->stalled_until_ms - world.now_ms));
}

static void disk_fault(void)
{
    static const char *const names[] = {"slow", "hung", "failing", "nearly full"};
    struct node *n = victim();
    uint64_t *until[] = {&n->slow_until_ms, &n->hung_until_ms, &n->failing_until_ms, &n->tight_until_ms};
    uint32_t kind = random_below(array_len(until));
    *until[kind] = world.now_ms + duration_ms();
    n->slow_ms = 20 + random_below(800);
    trace("n%u has a %s disk for %u ms", n->number, names[kind], (unsigned)(*until[kind] - world.now_ms));
}

static void partition(void)
{
    net_partition(random_below(2) ? 1u << victim()->number : random_below(1u << world.nodes_n),
                  duration_ms());
}

/* One link is cut, in one direction or in both. */
static void link_cut(void)
{
    struct node *a = victim(), *b = any_member();
    enum link_fault fault = random_below(2) ? LINK_HOLDS : LINK_DROPS;
    uint64_t ms = duration_ms();
    uint32_t directions = 1 + random_below(3);
    if (directions & 1)
        net_cut(a, b, fault, ms);
    if (directions & 2)
        net_cut(b, a, fault, ms);
}

/* A node hears nobody, or nobody hears it. */
static void one_way(void)
{
    struct node *n = victim();
    uint64_t ms = duration_ms();
    bool is_deaf = random_below(2);
    for (struct node *other = world.nodes; other < world.nodes + world.nodes_n; other++)
        net_cut(is_deaf ? other : n, is_deaf ? n : other, LINK_DROPS, ms);
}

static void link_reset(void)
{
    struct node *n = victim();
    net_reset(n, any_member());
}

static void wipe(void)
{
    struct node *n = victim();
    if (!may_lose_disk())
        return;
    node_die(n, random_below(2) ? DEATH_KILL : DEATH_POWER, duration_ms());
    trace("n%u is wiped", n->number);
    node_disk_replace(n, disk_new());
}

/* Rows may be damaged on any number of disks. An entry may be the only copy, so that counts as a lost disk.
 */
static void damage(void)
{
    static const enum store_table tables[] = {RECORDS_TABLE, LOG_TABLE, LOG_TABLE, ROWS_TABLE, ROWS_TABLE};
    for (uint32_t count = 1 + random_below(4); count; count--) {
        struct node *n = victim();
        const enum store_table table = tables[random_below(array_len(tables))];
        if (!n->disk->id || n->disk->is_restored || (table == LOG_TABLE && !may_lose_disk()))
            continue;
        if (random_below(2))
            node_die(n, DEATH_KILL, duration_ms());
        trace("n%u has a damaged disk", n->number);
        flaw_add_any(n->disk, table);
    }
    if (random_below(2))
        world.scrub.rate = SCRUB_RATE;
}

static void same_damage(void)
{
    flaws_add_same_row(random_below(world.conf.groups));
    world.scrub.rate = SCRUB_RATE;
}

static void read_errors(void)
{
    struct node *n = victim();
    if (!n->disk->id)
        return;
    trace("n%u cannot read its disk", n->number);
    disk_unreadable_set(n->disk, duration_ms());
}

/* Whether all other members have stored that the disk of a backup has made later commits. */
static bool is_backup_outdated(const struct node *n)
{
    for (struct node *other = world.nodes; other < world.nodes + world.nodes_n; other++) {
        if (other != n && other->is_member &&
            (other->disk->is_damaged || other->mode == MULTIRAFT_LEAVING ||
             !snapshot_is_outdated(n, other->disk)))
            return false;
    }
    return true;
}

/* An only voter needs no peer to go on, so no peer could stop its backup in time. */
static bool may_back_up(const struct node *n)
{
    bool may = n->raft && !n->disk->is_damaged && !n->disk->is_restored && !n->batch;
    for (uint32_t group = 0; may && group < world.conf.groups; group++)
        may = n->raft->phase == PHASE_RUNNING && group_config_voters(&n->raft->groups[group].config) != 1;
    return may;
}

static enum snapshot_kind snapshot_kind(void)
{
    return world.seed / 8 % 3 ? SNAPSHOT_OF_DISK : SNAPSHOT_WITH_MEMORY;
}

/* Backs the disks up, or puts one node's earlier backup in its place. */
static void restore(void)
{
    struct node *n = any_member();
    if (n->snapshot.disk && may_lose_disk() && is_backup_outdated(n)) {
        snapshot_restore(n, duration_ms());
        return;
    }
    for (n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (!n->snapshot.disk && may_back_up(n))
            snapshot_take(n, snapshot_kind());
    }
}

static void member_add(void)
{
    if (world.nodes_n == NODES_MAX || is_restore_pending())
        return;
    struct node *n = node_add();
    n->zone = world.nodes[0].zone ? 1 + random_below(3) : 0;
    n->start_ms = world.now_ms;
}

static void member_remove(void)
{
    struct node *n = victim();
    if (members_staying() <= (is_one_disk_at_a_time ? 3 : 2) || is_restore_pending())
        return;
    if (n->raft && n->mode == MULTIRAFT_SERVING && random_below(2))
        node_set_mode(n, MULTIRAFT_LEAVING);
    else if (may_lose_disk())
        node_forget(n);
}

static void operator_visit(void)
{
    if (operator_recover(any_member()) && is_one_disk_at_a_time && members_count() >= 3)
        fail("a group is lost, though only one disk at a time was");
}

static void (*const kinds[])(void) = {
    kill_one,   power_cut,     power_cut_all,  stop_in_order, stall,       disk_fault, disk_fault,
    partition,  link_cut,      one_way,        link_reset,    wipe,        damage,     restore,
    member_add, member_remove, operator_visit, damage,        same_damage, read_errors};

/* ---- a run ---- */

static void world_vary(uint64_t seed, uint32_t nodes)
{
    static const uint32_t sizes[] = {2, 3, 5, 9, 3, 3, 5, 3};
    world_init(seed, nodes ? nodes : sizes[seed % array_len(sizes)],
               seed % 61 == 0 ? 16 : 1 + (uint32_t)(seed % 3));
    world.conf.election_ms = 300 + random_below(500);
    world.conf.log_bytes = 500 + random_below(6000);
    world.conf.piece_bytes = 50 + random_below(400);
    world.conf.window_bytes = 1500 + random_below(8000);
    world.used_bytes = world.free_bytes = seed % 7 < 3 ? 20000u << seed % 7 * 2 : 0;
    world.latency_ms = random_below(4) ? 3 : 30;
    world.disk_ms = random_below(4) ? 4 : 60;
    world.write_ms = random_below(4) ? 250 : 60;
    world.trap_percent = random_below(2) ? 0 : 3 + random_below(20);
    is_one_disk_at_a_time = random_below(2);
    world.needs_all_rows = seed % 5 < 2;
    bool has_zones = random_below(3) == 0;
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        n->zone = has_zones ? 1 + random_below(3) : 0;
        n->start_ms = world.now_ms + random_below(random_below(4) ? 200 : 4000);
    }
    /* Where the operator has set too low a number, the sides of a partition found the groups each. */
    if (random_below(4) == 0) {
        world.conf.expect = 2;
        net_partition(random_below(1u << world.nodes_n), 2000 + random_below(5000));
    }
}

static void heal(const struct node *except)
{
    trace("all heals");
    world.trap_percent = 0;
    world.scrub.rate = SCRUB_RATE;
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        n->stalled_until_ms = n->slow_until_ms = n->hung_until_ms = n->failing_until_ms = n->tight_until_ms =
            0;
        n->commit_ms = n->commit_ms < world.now_ms ? n->commit_ms : world.now_ms;
        if (n != except)
            n->start_ms = world.now_ms;
        for (struct node *other = world.nodes; other < world.nodes + world.nodes_n; other++)
            net_cut(other, n, LINK_SOUND, 0);
    }
    rest_progress_reset();
}

static const char *progress(void)
{
    for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (n->is_member && !n->raft && n->start_ms != UINT64_MAX)
            return "a node does not start";
        if (n->raft && n->raft->phase != PHASE_RUNNING)
            return "a node does not get its disk to work";
    }
    return rest_progress();
}

/* As progress(), until the operator has looked after lost groups, and superseded ones are imported. */
static const char *attended(void)
{
    if (random_below(8) == 0)
        operator_visit();
    uint64_t ids[MULTIRAFT_GROUPS_MAX] = {0};
    for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (n->is_member &&
            (!n->raft || n->disk->is_damaged || n->disk->is_restored || n->raft->phase != PHASE_RUNNING))
            return "a node is down, or its disk is not repaired or set aside";
        for (uint32_t group = 0; n->raft && group < world.conf.groups; group++) {
            const struct group *g = &n->raft->groups[group];
            if (g->log.copy && ids[group] && ids[group] != g->record.identity.id)
                return "two groups have one number";
            ids[group] = g->log.copy ? g->record.identity.id : ids[group];
        }
    }
    for (uint32_t group = 0; group < world.conf.groups; group++) {
        struct node *leader = rest_leader(group);
        const struct group_config *config = leader ? &leader->raft->groups[group].config : NULL;
        for (uint32_t i = 0; config && i < config->n; i++)
            leader = node_by_id(config->servers[i].id) ? leader : NULL;
        if (!leader)
            return "a group has no leader, or a server that is gone";
    }
    return rest_progress();
}

/* In every fifth run all disks turn slow during the faults. They stay so until the groups have made progress.
 */
static uint32_t sync_ms_of(uint64_t seed)
{
    return seed % 5 == 4 ? 600 + (uint32_t)(seed * 37 % 4400) : 0;
}

static void syncs_delay(uint32_t ms)
{
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++)
        n->sync_ms = ms;
}

/* Takes a snapshot of one node after the other, and restores all. A power cut stands for the last snapshot,
 * and for one whose node has stored nothing since. */
static void restore_all(void)
{
    const struct node *last = any_member();
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        snapshot_drop(n);
        while (n->batch)
            world_run(1);
        if (n == last || !may_back_up(n))
            continue;
        snapshot_take(n, snapshot_kind());
        world_run(2000 + random_below(1000));
        for (struct node *other = world.nodes; other < world.nodes + world.nodes_n; other++) {
            if (other->raft) /* a node without copies has no other reason to store what it has heard */
                other->raft->is_dirty = true;
        }
        world_run(300);
        if (!is_backup_outdated(n))
            snapshot_drop(n);
    }
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (n->snapshot.disk)
            snapshot_restore(n, duration_ms());
        else
            node_die(n, DEATH_POWER, duration_ms());
    }
}

/* Only snapshots with memory may need an operator. */
static void restore_all_run(void)
{
    static void (*const meanwhile[])(void) = {power_cut, stall, partition, one_way};
    restore_all();
    for (int i = 0; i < 4; i++) {
        world_run(random_below(3000));
        meanwhile[random_below(array_len(meanwhile))]();
    }
    heal(NULL);
    is_one_disk_at_a_time = false;
    if (snapshot_kind() == SNAPSHOT_WITH_MEMORY)
        world_await(attended, HEAL_MS_MAX);
    rest_verify();
}

void faults_run(uint64_t seed, uint32_t nodes)
{
    world_vary(seed, nodes);
    uint32_t enabled = random_below(UINT32_MAX), pause_ms = 100 + random_below(1200);
    for (uint64_t end = world.now_ms + FAULTS_MS; world.now_ms < end;) {
        world_run(random_below(pause_ms));
        syncs_delay(world.now_ms + seed * 101 % FAULTS_MS >= end ? sync_ms_of(seed) : 0);
        for (int tries = 0; tries < 4; tries++) {
            uint32_t kind = random_below(array_len(kinds));
            if (enabled >> kind & 1) {
                kinds[kind]();
                break;
            }
        }
    }
    struct node *down = victim();
    node_die(down, DEATH_POWER, UINT64_MAX);
    heal(down);
    world_await(progress, HEAL_MS_MAX + HEAL_COMMITS_MAX * sync_ms_of(seed));
    syncs_delay(0);
    heal(NULL);
    world_await(attended, HEAL_MS_MAX);
    rest_verify();
    if (seed % 13 == 0)
        restore_all_run();
}
