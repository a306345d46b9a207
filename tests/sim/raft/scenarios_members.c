/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/scenario.h"

/* ---- members ---- */

static const char *has_promoted(void)
{
    for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (n->raft && group_config_voters(&group_at(n, 0)->config) == 2)
            return NULL;
    }
    return "nobody is promoted";
}

static void a_standby_that_missed_its_promotion_votes(uint64_t seed)
{
    world_init(seed, 2, 1);
    world.latency_ms = 1;
    start(0, 2);
    for (int ms = 0; ms < 10000 && has_promoted(); ms++)
        world_run(1);
    net_partition(1, 500);
    for (uint32_t i = 0; i < 2; i++) {
        if (group_config_voters(&group_at(NODE(i), 0)->config) == 1)
            node_die(NODE(i), DEATH_POWER, 500);
    }
    world_run(100);
    EXPECT(!NODE(0)->raft || !NODE(1)->raft);
    node_die(NODE(NODE(0)->raft ? 0 : 1), DEATH_POWER, 500);
    commits_await(5000);
}

static struct node *standby_find(void)
{
    const struct group_config *config = &group_at(rest_leader(0), 0)->config;
    for (const struct server *s = config->servers; s < config->servers + config->n; s++) {
        struct node *n = node_by_id(s->id);
        if (!s->is_voter && n && group_config_find(&group_at(n, 0)->config, s->id))
            return n;
    }
    return NULL;
}

/* A leader promotes a standby and nobody hears of it. The next leader reaches the standby alone, and dies. */
static void a_standby_blocks_no_election(uint64_t seed)
{
    cluster(seed, 4, 1);
    struct node *old = rest_leader(0), *leaving = follower(0), *standby = NULL, *next = NULL;
    world.write_ms = 0;
    node_set_mode(leaving, MULTIRAFT_LEAVING);
    for (int ms = 0; ms < 5000 && !(standby = standby_find()); ms++)
        world_run(1);
    EXPECT(standby);
    while (consensus_match(group_at(old, 0)->consensus, standby->disk->id) <
           group_log_last(&group_at(old, 0)->log))
        world_run(1);
    net_partition(1u << old->number, 60000);
    world_run(200);
    EXPECT(group_config_voters(&group_at(old, 0)->config) == 4);
    for (int ms = 0; ms < 10000 && !next; ms++) {
        world_run(1);
        for (struct node *n = NODE(0); n < NODE(4); n++)
            next = n != old && consensus_is_leader(group_at(n, 0)->consensus) ? n : next;
    }
    EXPECT(next);
    struct node *voter = NODE(6 - old->number - standby->number - next->number);
    net_cut(next, voter, LINK_HOLDS, 60000);
    world_run(400);
    node_die(next, DEATH_POWER, UINT64_MAX);
    for (struct node *n = NODE(0); n < NODE(4); n++) {
        net_cut(old, n, LINK_SOUND, 0);
        net_cut(n, old, LINK_SOUND, 0);
        node_die(n, DEATH_POWER, n == next ? UINT64_MAX : 100);
    }
    world.write_ms = 20;
    commits_await(10000);
}

static void an_empty_node_takes_the_place_of_its_old_self(uint64_t seed)
{
    cluster(seed, 3, 16);
    world.conf.dead_ms = 600000;
    for (uint32_t i = 0; i < 3; i++) {
        wipe(NODE(i), 0);
        world_run(100);
        world_await(rest_redundant, 20000);
    }
    rest_verify();
}

static void a_dead_voter_is_replaced_in_due_time(uint64_t seed)
{
    cluster(seed, 4, 1);
    struct node *n = follower(0);
    node_die(n, DEATH_POWER, UINT64_MAX);
    world_run(world.conf.dead_ms - 500);
    const struct group *g = group_at(rest_leader(0), 0);
    EXPECT(g->config.n == 3 && group_config_is_voter(&g->config, n->disk->id));
    world_await(rest_redundant, 4000);
    settle();
}

static void a_dead_voter_stays_without_a_spare(uint64_t seed)
{
    cluster(seed, 3, 1);
    struct node *n = follower(0);
    node_die(n, DEATH_POWER, UINT64_MAX);
    world_run(3 * world.conf.dead_ms);
    EXPECT(group_config_is_voter(&group_at(rest_leader(0), 0)->config, n->disk->id));
}

static void a_member_does_not_leave_a_group_without_a_majority(uint64_t seed)
{
    cluster(seed, 3, 1);
    struct node *down = follower(0), *leaving = NODE(3 - rest_leader(0)->number - down->number);
    node_die(down, DEATH_KILL, UINT64_MAX);
    world_run(1000);
    node_set_mode(leaving, MULTIRAFT_LEAVING);
    world_run(3000);
    commits_await(1000);
    EXPECT(leaving->is_member);
    settle();
    EXPECT(!leaving->is_member);
}

static void a_removed_node_with_a_higher_term_drops_its_copy(uint64_t seed)
{
    cluster(seed, 4, 1);
    struct node *n = follower(0);
    node_die(n, DEATH_KILL, UINT64_MAX);
    term_raise(n);
    world_await(rest_redundant, 10000);
    n->mode = MULTIRAFT_LEAVING;
    settle();
    EXPECT(!n->is_member);
}

/* The leader's commits take longer than a piece, so its snapshots are of all ages. */
static void a_fill_under_writes_is_exact(uint64_t seed)
{
    world_init(seed, 3, 1);
    world.conf.piece_bytes = 120;
    world.conf.log_bytes = 100000;
    settle();
    rest_leader(0)->slow_ms = 80;
    rest_leader(0)->slow_until_ms = UINT64_MAX;
    world.write_ms = 40;
    for (int i = 0; i < 6; i++) {
        wipe(follower(0), 0);
        rise_await(&world.fills);
        world_await(rest_redundant, 20000);
    }
}

static void a_lost_answer_costs_no_second_fill(uint64_t seed)
{
    cluster(seed, 3, 1);
    struct node *n = follower(0);
    world.write_ms = 100;
    wipe(n, 1000);
    rise_await(&world.fills);
    uint64_t fills = world.fills;
    net_cut(n, rest_leader(0), LINK_DROPS, 200);
    world_await(rest_redundant, 10000);
    EXPECT(world.fills == fills);
}

static const char *is_filling(void)
{
    const struct multiraft *m = rest_leader(0)->raft;
    for (const struct peer *p = m->peers; p < m->peers + m->peers_n; p++) {
        if (p->fill.id)
            return NULL;
    }
    return "no fill begins";
}

/* libraft waits for the snapshot that it has asked for. Once the log is cut again, the follower's rejections
 * do not end that wait. */
static void a_fill_that_is_broken_off_begins_again(uint64_t seed)
{
    world_init(seed, 3, 1);
    world.conf.piece_bytes = 120;
    settle();
    struct node *leader = rest_leader(0), *n = follower(0);
    wipe(n, 0);
    n->slow_ms = 80;
    n->slow_until_ms = UINT64_MAX;
    world_await(is_filling, 20000);
    world.write_ms = 2;
    rise_await(&group_at(leader, 0)->log.base);
    world.write_ms = 0;
    world_run(100);
    n->slow_until_ms = 0;
    multiraft_resign(leader->raft, 0, group_at(leader, 0)->lead.epoch);
    world_await(rest_redundant, 10000);
}

static void a_fill_that_does_not_fit_waits_for_room(uint64_t seed)
{
    world_init(seed, 3, 1);
    world.conf.piece_bytes = 1; /* so that no fill ends with its first piece */
    settle();
    world.write_ms = 0;
    struct node *n = follower(0);
    wipe(n, 0);
    n->slow_ms = 80;
    n->slow_until_ms = UINT64_MAX;
    for (int attempts = 0; !n->raft || group_at(n, 0)->overflow.retry_ms < world.now_ms + 40000; attempts++) {
        EXPECT(attempts < 20);
        for (int ms = 0; ms < 60000 && !(n->raft && group_at(n, 0)->staging.copy); ms += 10)
            world_run(10);
        n->tight_until_ms = world.now_ms + 500;
        world_run(500);
    }
    world_run(20000);
    EXPECT(multiraft_fill_overflows(n->raft) && !group_at(n, 0)->log.copy);
    n->slow_until_ms = 0;
    world.free_bytes = 2 * world.free_bytes + (8 << 20);
    world_await(rest_redundant, 10000);
    EXPECT(!multiraft_fill_overflows(n->raft));
}

static uint64_t log_bytes_at(const struct node *n)
{
    return group_log_bytes(&group_at(n, 0)->log, group_at(n, 0)->log.base);
}

static const char *is_log_long(void)
{
    return log_bytes_at(rest_leader(0)) > 10ull * world.conf.window_bytes ? NULL : "the log stays short";
}

/* Returns the node that the log is kept for, which is down. */
static struct node *long_log_make(uint64_t seed)
{
    world_init(seed, 3, 1);
    world.used_bytes = world.free_bytes = 1 << 20;
    settle();
    struct node *n = follower(0);
    node_die(n, DEATH_KILL, UINT64_MAX);
    world.write_ms = 10;
    world_await(is_log_long, 60000);
    world.write_ms = 0;
    world_run(500);
    return n;
}

/* The node's disk is slow, so entries would pile up in its memory without the window. */
static void a_node_that_was_down_catches_up_from_a_long_log(uint64_t seed)
{
    struct node *n = long_log_make(seed), *leader = rest_leader(0);
    const uint64_t fills = world.fills;
    n->sync_ms = 400;
    n->start_ms = world.now_ms;
    for (const uint64_t end = world.now_ms + 20000; log_bytes_at(leader); world_run(10)) {
        EXPECT(world.now_ms < end);
        EXPECT(!n->raft || n->raft->pending.n < 2ull * world.conf.window_bytes);
    }
    n->sync_ms = n->piece_ms = 0;
    rest_verify();
    EXPECT(world.fills == fills);
}

static void a_long_log_shrinks_with_the_free_space(uint64_t seed)
{
    struct node *n = long_log_make(seed), *leader = rest_leader(0);
    const uint64_t before = log_bytes_at(leader), fills = world.fills;
    world.free_bytes = before;
    rise_await(&group_at(leader, 0)->log.base);
    EXPECT(log_bytes_at(leader) > before / 2); /* one commit cuts only a part */
    world_run(1000);
    EXPECT(log_bytes_at(leader) <= before / 4 && log_bytes_at(leader) > before / 5);
    n->start_ms = world.now_ms;
    rest_verify();
    EXPECT(world.fills == fills + 1);
}

static void a_start_loads_only_the_end_of_a_long_log(uint64_t seed)
{
    struct node *n = long_log_make(seed), *restarted = rest_leader(0);
    node_die(restarted, DEATH_KILL, 0);
    world_run(10000);
    EXPECT(log_bytes_at(restarted) < 2ull * world.conf.log_bytes);
    EXPECT(store_count(restarted->disk->store, LOG_TABLE) == group_at(restarted, 0)->log.n);
    n->start_ms = world.now_ms;
    rest_verify();
}

/* Wipes a follower, and returns the most pieces that were in flight to it. */
static uint32_t fill_pieces_in_flight(uint32_t sync_ms, uint32_t piece_ms)
{
    struct node *n = follower(0);
    const struct fill *f = &peer_by_member(rest_leader(0)->raft, n->member)->fill;
    uint32_t most = 0;
    world.write_ms = 0;
    wipe(n, 0);
    n->sync_ms = sync_ms;
    n->piece_ms = piece_ms;
    for (const uint64_t fills = world.fills, end = world.now_ms + 30000; world.fills == fills;) {
        world_run(1);
        EXPECT(world.now_ms < end);
        most = f->unanswered > most ? f->unanswered : most;
    }
    n->sync_ms = n->piece_ms = 0;
    rest_verify();
    return most;
}

static void a_fill_has_several_pieces_in_flight(uint64_t seed)
{
    world_init(seed, 3, 1);
    world.conf.piece_bytes = 1;
    settle();
    while (store_count(rest_leader(0)->disk->store, ROWS_TABLE) < 1 + 2 + 4 + 8) {
        rise_await(&world.acked[0]);
        rest_verify();
    }
    EXPECT(fill_pieces_in_flight(10, 0) == 8);
    EXPECT(fill_pieces_in_flight(2 * world.conf.tick_ms, 0) == 8);
    EXPECT(fill_pieces_in_flight(10, 2 * world.conf.tick_ms) == 2);
}

static void the_loss_of_a_zone_stops_no_group(uint64_t seed)
{
    world_init(seed, 9, 8);
    for (uint32_t i = 0; i < 9; i++)
        NODE(i)->zone = 1 + i % 3;
    settle();
    for (uint32_t i = 0; i < 9; i += 3)
        node_forget(NODE(i));
    commits_await(3000);
    EXPECT(operator_recover(NODE(1)) == 0);
    rest_verify();
}

/* ---- disks ---- */

/* Lets the cluster go on, and then puts a follower's disk back to what it was before. The node stays down. */
static struct node *follower_restore(void)
{
    struct node *n = follower(0);
    struct disk *backup = disk_clone(n->disk);
    commits_await(2000);
    node_die(n, DEATH_KILL, UINT64_MAX);
    backup->is_restored = true;
    node_disk_replace(n, backup);
    return n;
}

/* The node hears its peers after each start, and they do not hear it. */
static void a_backup_is_set_aside_however_often_it_starts(uint64_t seed)
{
    cluster(seed, 3, 1);
    struct node *n = follower_restore();
    for (int i = 0; i < 60; i++) {
        node_die(n, DEATH_KILL, 0);
        net_partition(1u << n->number, 0);
        while (!n->raft)
            world_run(1);
        for (uint32_t other = 0; other < 3; other++)
            net_cut(n, NODE(other), LINK_DROPS, 400);
        world_run(300);
    }
    EXPECT(n->disk->is_restored);
    rest_verify();
}

static void a_backup_is_noticed_after_a_power_cut(uint64_t seed)
{
    cluster(seed, 3, 1);
    follower_restore();
    for (uint32_t i = 0; i < 3; i++)
        node_die(NODE(i), DEATH_POWER, 100);
    rest_verify();
}

static void a_majority_of_small_disks_never_fills_up(uint64_t seed)
{
    world_init(seed, 3, 2);
    world.conf.window_bytes = 1000;
    world.conf.log_bytes = 1000;
    settle();
    world.value_bytes = 1000;
    for (uint32_t i = 0; i < 2; i++) { /* a disk with a limit has no journal */
        while (!store_journal_is_empty(NODE(i)->disk->store))
            EXPECT(store_journal_flush(NODE(i)->disk->store) == OK);
        NODE(i)->disk->capacity = 24000;
    }
    world.write_ms = 40;
    for (int i = 0; i < 30; i++)
        commits_await(3000);
    EXPECT(world.commits_failed == 0);
}

static void the_longest_copy_is_recovered_on_order_only(uint64_t seed)
{
    cluster(seed, 5, 1);
    struct node *leader = rest_leader(0), *behind = follower(0), *ahead = NULL;
    for (uint32_t i = 0; i < 5; i++)
        ahead = group_at(NODE(i), 0)->log.copy && NODE(i) != leader && NODE(i) != behind ? NODE(i) : ahead;
    node_die(behind, DEATH_KILL, UINT64_MAX);
    commits_await(2000);
    rise_await(&world.acked[0]);
    uint32_t acked = serial_at(leader);
    world.write_ms = 0;
    wipe(leader, 0);
    node_forget(behind);
    world_run(30000);
    EXPECT(ahead && !rest_leader(0));
    struct multiraft_loss loss;
    EXPECT(multiraft_loss_find(leader->raft, 0, &loss) == OK && loss.holder == ahead->member);
    node_die(ahead, DEATH_KILL, 9000);
    world_run(8500);
    EXPECT(multiraft_loss_find(leader->raft, 0, &loss) == ERR_AGAIN);
    world_run(6000);
    EXPECT(operator_recover(leader) == 1);
    world_run(200);
    EXPECT(rest_leader(0) == ahead && serial_at(ahead) >= acked);
    world.write_ms = 20;
    commits_await(3000);
    EXPECT(group_at(rest_leader(0), 0)->record.identity.id != loss.group_id);
    rest_verify();
}

const struct scenario scenarios_members[] = {
    SCENARIO(a_standby_that_missed_its_promotion_votes),
    SCENARIO(a_standby_blocks_no_election),
    SCENARIO(an_empty_node_takes_the_place_of_its_old_self),
    SCENARIO(a_dead_voter_is_replaced_in_due_time),
    SCENARIO(a_dead_voter_stays_without_a_spare),
    SCENARIO(a_member_does_not_leave_a_group_without_a_majority),
    SCENARIO(a_removed_node_with_a_higher_term_drops_its_copy),
    SCENARIO(a_fill_under_writes_is_exact),
    SCENARIO(a_lost_answer_costs_no_second_fill),
    SCENARIO(a_fill_that_is_broken_off_begins_again),
    SCENARIO(a_fill_that_does_not_fit_waits_for_room),
    SCENARIO(a_node_that_was_down_catches_up_from_a_long_log),
    SCENARIO(a_long_log_shrinks_with_the_free_space),
    SCENARIO(a_start_loads_only_the_end_of_a_long_log),
    SCENARIO(a_fill_has_several_pieces_in_flight),
    SCENARIO(the_loss_of_a_zone_stops_no_group),
    SCENARIO(a_backup_is_set_aside_however_often_it_starts),
    SCENARIO(a_backup_is_noticed_after_a_power_cut),
    SCENARIO(a_majority_of_small_disks_never_fills_up),
    SCENARIO(the_longest_copy_is_recovered_on_order_only),
    {0},
};
