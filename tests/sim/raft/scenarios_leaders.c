/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/scenario.h"

/* ---- founding ---- */

static void a_minority_founds_nothing(uint64_t seed)
{
    world_init(seed, 5, 2);
    start(0, 2);
    world_run(60000);
    EXPECT(!NODE(0)->raft->record.is_founded && !NODE(1)->raft->record.is_founded);
    start(2, 3);
    commits_await(10000);
    settle();
}

static void empty_nodes_found_nothing_beside_a_copy(uint64_t seed)
{
    cluster(seed, 3, 2);
    uint64_t id = group_at(NODE(0), 0)->record.identity.id;
    wipe(NODE(1), 0);
    wipe(NODE(2), 0);
    NODE(0)->stalled_until_ms = world.now_ms + 1000;
    world_run(10000);
    EXPECT(!group_at(NODE(1), 0)->log.copy && !group_at(NODE(2), 0)->log.copy);
    EXPECT(group_at(NODE(0), 0)->record.identity.id == id);
}

static void of_two_foundings_the_older_stays(uint64_t seed)
{
    world_init(seed, 4, 3);
    world.conf.expect = 2;
    net_partition(3, 15000);
    start(0, 2);
    commits_await(8000);
    uint64_t id = group_at(NODE(0), 0)->record.identity.id;
    start(2, 4);
    world_run(20000);
    EXPECT(world.imports == 3);
    rest_verify();
    EXPECT(group_at(rest_leader(0), 0)->record.identity.id == id);
}

/* ---- leaders ---- */

static void a_killed_leader_is_replaced_before_its_timeout(uint64_t seed)
{
    cluster(seed, 3, 1);
    node_die(rest_leader(0), DEATH_KILL, UINT64_MAX);
    world.write_ms = 4;
    commits_await(world.conf.election_ms - 50);
}

static void a_leader_whose_commit_fails_is_replaced_before_its_timeout(uint64_t seed)
{
    cluster(seed, 3, 1);
    rest_leader(0)->failing_until_ms = world.now_ms + 5000;
    world.write_ms = 4;
    rise_await(&world.commits_failed);
    commits_await(world.conf.election_ms - 50);
    rest_verify();
}

static void a_silent_leader_is_replaced(uint64_t seed)
{
    cluster(seed, 3, 16);
    node_die(rest_leader(0), DEATH_POWER, UINT64_MAX);
    commits_await(2500);
}

static void a_leader_with_a_hung_disk_steps_down(uint64_t seed)
{
    cluster(seed, 3, 1);
    struct node *n = rest_leader(0);
    n->hung_until_ms = world.now_ms + 20000;
    world_run(world.conf.hang_ms + 400);
    EXPECT(!n->writers[0].epoch);
    commits_await(3000);
    rest_verify();
}

static void slow_disks_elect_a_leader(uint64_t seed)
{
    world_init(seed, 3, 1);
    world.conf.lead_back_ms = 10000;
    settle();
    for (uint32_t i = 0; i < 3; i++) {
        NODE(i)->slow_ms = 1900;
        NODE(i)->slow_until_ms = UINT64_MAX;
    }
    node_die(rest_leader(0), DEATH_KILL, UINT64_MAX);
    commits_await(40000);
}

static void a_slow_disk_does_not_get_the_lead_back(uint64_t seed)
{
    world_init(seed, 3, 1);
    world.conf.lead_back_ms = 10000;
    settle();
    struct node *first = rest_leader(0);
    first->slow_ms = 500;
    first->slow_until_ms = UINT64_MAX;
    node_die(first, DEATH_KILL, 1000);
    commits_await(1000);
    uint64_t elections = world.elections;
    world_run(30000);
    EXPECT(world.elections == elections);
}

/* The sick node leads nothing within seconds, nobody is elected while it stays so, and it leads again
 * afterwards. */
static void steps_aside(struct node *sick, uint64_t *sick_until_ms)
{
    *sick_until_ms = UINT64_MAX;
    world_run(10000);
    const uint64_t elections = world.elections;
    for (int i = 0; i < 30; i++) {
        world.write_ms = 4; /* so that the time is that of the commits, and not of the writer's pauses */
        commits_await(300);
        world.write_ms = 20;
        EXPECT(rest_leader(0) != sick && multiraft_has_room(rest_leader(0)->raft, 0));
        world_run(1000);
    }
    EXPECT(world.elections == elections);
    *sick_until_ms = 0;
    world_run(world.conf.lead_back_ms + 10000);
    EXPECT(rest_leader(0) == sick);
}

static struct node *first_leader(uint64_t seed)
{
    world_init(seed, 3, 1);
    world.conf.lead_back_ms = 10000;
    settle();
    return rest_leader(0);
}

static void a_full_node_steps_aside_and_has_no_veto(uint64_t seed)
{
    struct node *n = first_leader(seed);
    steps_aside(n, &n->tight_until_ms);
}

static void a_full_majority_stops_writes(uint64_t seed)
{
    struct node *leader = first_leader(seed);
    for (uint32_t i = 0; i < 3; i++)
        NODE(i)->tight_until_ms = NODE(i) == leader ? 0 : UINT64_MAX;
    world_run(3000);
    EXPECT(rest_leader(0) == leader && !multiraft_has_room(leader->raft, 0));
    EXPECT(multiraft_is_majority_full(leader->raft, 0));
}

static void a_slow_node_steps_aside(uint64_t seed)
{
    struct node *n = first_leader(seed);
    n->slow_ms = 500;
    steps_aside(n, &n->slow_until_ms);
}

/* As when the machine of all three stands still, or gives their threads no processor. */
static void nodes_that_stall_together_blame_neither_peers_nor_disks(uint64_t seed)
{
    cluster(seed, 3, 4);
    world_run(world.conf.lead_back_ms + 10000);
    const uint64_t elections = world.elections;
    world.write_ms = 4;
    for (uint32_t ms = 900; ms < 2700; ms += 400) {
        commits_await(1000);
        for (uint32_t i = 0; i < 3; i++)
            NODE(i)->stalled_until_ms = world.now_ms + ms;
        world_run(ms + 50);
        for (uint32_t i = 0; i < 3; i++)
            EXPECT(NODE(i)->raft->phase == PHASE_RUNNING && !NODE(i)->raft->is_slow);
        world_run(3000);
        EXPECT(world.elections == elections);
    }
}

static void a_node_that_returns_deposes_nobody(uint64_t seed)
{
    cluster(seed, 3, 1);
    uint64_t elections = world.elections;
    for (int i = 0; i < 10; i++) {
        net_partition(1u << follower(0)->number, 1000 + random_below(2000));
        world_run(3500);
    }
    EXPECT(world.elections == elections);
}

static void the_first_choice_leads_again_when_it_has_kept_up(uint64_t seed)
{
    cluster(seed, 3, 1);
    struct node *first = rest_leader(0);
    node_die(first, DEATH_KILL, 1500);
    world_run(1500 + world.conf.lead_back_ms);
    EXPECT(rest_leader(0) && rest_leader(0) != first);
    world_run(2000);
    EXPECT(rest_leader(0) == first);
}

static void a_node_that_stops_hands_over_its_leads(uint64_t seed)
{
    cluster(seed, 3, 16);
    struct node *n = rest_leader(0);
    n->start_ms = UINT64_MAX;
    node_set_mode(n, MULTIRAFT_STOPPING);
    world_run(100);
    for (uint32_t group = 0; group < 16; group++)
        EXPECT(rest_leader(group) && rest_leader(group) != n);
}

static void a_hand_over_under_load_succeeds_at_once(uint64_t seed)
{
    cluster(seed, 3, 1);
    struct node *n = rest_leader(0);
    world.write_ms = 2;
    world.disk_ms = 30;
    world_run(300);
    node_set_mode(n, MULTIRAFT_STOPPING);
    world_run(300);
    EXPECT(rest_leader(0) && rest_leader(0) != n);
}

static void of_two_members_the_one_that_stays_goes_on(uint64_t seed)
{
    cluster(seed, 2, 4);
    uint64_t fills = world.fills;
    NODE(0)->start_ms = UINT64_MAX;
    node_set_mode(NODE(0), MULTIRAFT_STOPPING);
    world_run(600);
    EXPECT(!NODE(0)->raft && world.fills == fills);
    node_die(NODE(1), DEATH_POWER, 100);
    commits_await(2000);
    settle();
}

/* The candidate with the best log is two terms behind the only other voter that runs. */
static void a_candidate_learns_of_a_higher_term(uint64_t seed)
{
    cluster(seed, 3, 1);
    struct node *leader = rest_leader(0), *behind = follower(0);
    node_die(behind, DEATH_KILL, UINT64_MAX);
    commits_await(2000);
    term_raise(behind);
    node_die(leader, DEATH_KILL, UINT64_MAX);
    behind->start_ms = world.now_ms;
    commits_await(5000);
}

static void a_candidate_that_is_cut_off_raises_its_term_once(uint64_t seed)
{
    cluster(seed, 3, 1);
    uint64_t term = group_at(NODE(0), 0)->record.term;
    node_die(rest_leader(0), DEATH_KILL, UINT64_MAX);
    for (uint32_t i = 0; !NODE(i % 3)->raft || group_at(NODE(i % 3), 0)->record.term == term; i++) {
        EXPECT(i < 10000);
        world_run(i % 3 == 2);
    }
    for (uint32_t i = 0; i < 3; i++)
        net_partition(1u << i, 20000);
    world_run(19000);
    for (uint32_t i = 0; i < 3; i++)
        EXPECT(!NODE(i)->raft || group_at(NODE(i), 0)->record.term <= term + 1);
}

/* Hands a node a message of group 0, as if another one had sent it. */
static void message_give(struct node *from, struct node *to, RaftMessage message)
{
    RaftFrame frame = RAFT_FRAME__INIT;
    RaftMessage *messages = &message;
    uint8_t packed[1000];
    message.group_id = group_at(to, 0)->record.identity.id;
    frame.from = from->disk->id;
    frame.boot = from->raft->boot;
    frame.generation = from->raft->record.generation;
    frame.contact_generation = from->raft->contact_generation;
    frame.to = to->disk->id;
    frame.to_boot = to->raft->boot;
    frame.n_messages = 1;
    frame.messages = &messages;
    EXPECT(multiraft_on_frame(to->raft, from->member, bytes_of(packed, raft_frame__pack(&frame, packed)),
                              world.now_ms));
}

/* Gives a follower one entry behind prev, and tells it of no commit. config NULL: a barrier. */
static void entry_give(struct node *from, struct node *to, uint64_t term, uint64_t prev,
                       const struct group_config *config)
{
    uint8_t encoded[CONFIG_BYTES_MAX];
    RaftEntry entry = RAFT_ENTRY__INIT, *entries = &entry;
    RaftAppend append = RAFT_APPEND__INIT;
    RaftMessage message = RAFT_MESSAGE__INIT;
    entry.term = message.term = term;
    entry.kind = config ? ENTRY_CONFIG : ENTRY_BARRIER;
    entry.data = wire_data(config ? group_config_encode(config, encoded) : bytes_of(NULL, 0));
    append.prev_index = prev;
    append.prev_term = group_log_term(&group_at(to, 0)->log, prev);
    append.n_entries = 1;
    append.entries = &entries;
    message.body_case = RAFT_MESSAGE__BODY_APPEND;
    message.append = &append;
    message_give(from, to, message);
}

static void pre_vote_give(struct node *from, struct node *to, uint64_t term)
{
    RaftVoteResult result = RAFT_VOTE_RESULT__INIT;
    RaftMessage message = RAFT_MESSAGE__INIT;
    result.is_granted = result.is_pre_vote = true;
    message.term = term;
    message.body_case = RAFT_MESSAGE__BODY_VOTE_RESULT;
    message.vote_result = &result;
    message_give(from, to, message);
}

static void a_late_answer_to_a_pre_vote_deposes_nobody(uint64_t seed)
{
    cluster(seed, 3, 1);
    struct node *leader = rest_leader(0);
    uint64_t term = group_at(leader, 0)->record.term;
    pre_vote_give(follower(0), leader, term + 1);
    EXPECT(group_at(leader, 0)->record.term == term);
}

/* A follower gets the removal of a voter and one more change, which a later leader overwrites. The vote of
 * the removed server must not count again. */
static void a_rollback_goes_back_by_one_configuration(uint64_t seed)
{
    cluster(seed, 3, 1);
    struct node *leader = rest_leader(0), *n = follower(0), *removed = NODE(3 - leader->number - n->number);
    const struct group *g = group_at(n, 0);
    uint64_t term = g->record.term, last = group_log_last(&g->log);
    struct group_config config = {
        2, false, {{leader->disk->id, leader->member, 0, true}, {n->disk->id, n->member, 0, true}}};
    world.write_ms = 0;
    net_partition(1u << n->number, 60000);
    leader->stalled_until_ms = removed->stalled_until_ms = UINT64_MAX;
    entry_give(leader, n, term, last, &config);
    config.servers[config.n++] = (struct server){1, 1, 0, false};
    entry_give(leader, n, term, last + 1, &config);
    entry_give(leader, n, term + 1, last + 1, NULL);
    world_run(5000);
    pre_vote_give(removed, n, term + 2);
    EXPECT(g->record.term == term + 1);
    pre_vote_give(leader, n, term + 2);
    EXPECT(g->record.term == term + 2);
}

const struct scenario scenarios_leaders[] = {
    SCENARIO(a_minority_founds_nothing),
    SCENARIO(empty_nodes_found_nothing_beside_a_copy),
    SCENARIO(of_two_foundings_the_older_stays),
    SCENARIO(a_killed_leader_is_replaced_before_its_timeout),
    SCENARIO(a_leader_whose_commit_fails_is_replaced_before_its_timeout),
    SCENARIO(a_silent_leader_is_replaced),
    SCENARIO(a_leader_with_a_hung_disk_steps_down),
    SCENARIO(slow_disks_elect_a_leader),
    SCENARIO(a_slow_disk_does_not_get_the_lead_back),
    SCENARIO(a_full_node_steps_aside_and_has_no_veto),
    SCENARIO(a_full_majority_stops_writes),
    SCENARIO(a_slow_node_steps_aside),
    SCENARIO(nodes_that_stall_together_blame_neither_peers_nor_disks),
    SCENARIO(a_node_that_returns_deposes_nobody),
    SCENARIO(the_first_choice_leads_again_when_it_has_kept_up),
    SCENARIO(a_node_that_stops_hands_over_its_leads),
    SCENARIO(a_hand_over_under_load_succeeds_at_once),
    SCENARIO(of_two_members_the_one_that_stays_goes_on),
    SCENARIO(a_candidate_learns_of_a_higher_term),
    SCENARIO(a_rollback_goes_back_by_one_configuration),
    SCENARIO(a_candidate_that_is_cut_off_raises_its_term_once),
    SCENARIO(a_late_answer_to_a_pre_vote_deposes_nobody),
    {0},
};
