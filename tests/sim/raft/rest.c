/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/sim.h"

#include "cluster/raft/group.h"
#include "cluster/raft/placement.h"
#include "cluster/raft/rows.h"

#include <stdio.h>

enum { REST_MS_MAX = 60000, IDLE_MS = 1200 };

static uint64_t acked_before[MULTIRAFT_GROUPS_MAX];

static const char *of_group(uint32_t group, const char *what)
{
    static char text[120];
    snprintf(text, sizeof text, "group %u %s", group, what);
    return text;
}

static struct multiraft_group_info info_of(const struct node *n, uint32_t group)
{
    struct multiraft_group_info info = {0};
    if (n && n->raft)
        multiraft_group_info(n->raft, group, &info);
    return info;
}

struct node *rest_leader(uint32_t group)
{
    struct node *leader = NULL;
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (info_of(n, group).is_serving && info_of(n, group).term > info_of(leader, group).term)
            leader = n;
    }
    return leader;
}

static bool is_in_doubt(const struct node *n)
{
    return n->is_member &&
           (n->disk->is_damaged || n->disk->is_restored || (n->raft && n->members_ms != UINT64_MAX));
}

const char *rest_redundant(void)
{
    for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (is_in_doubt(n))
            return "a disk or a list of members is in doubt";
    }
    for (uint32_t group = 0; group < world.conf.groups; group++) {
        struct multiraft_group_info lead = info_of(rest_leader(group), group);
        if (group_config_voters(&lead.config) < CONFIG_VOTERS || !lead.is_config_committed)
            return of_group(group, "has no leader, or too few voters");
        for (uint32_t i = 0; i < lead.config.n; i++) {
            struct multiraft_group_info copy = info_of(node_by_id(lead.config.servers[i].id), group);
            if (copy.identity.id != lead.identity.id || copy.term != lead.term ||
                copy.config.n != lead.config.n || group_config_voters(&copy.config) != lead.config.n ||
                !copy.is_config_committed)
                return of_group(group, "lacks a copy");
        }
        for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
            struct group_record record = disk_group(n->disk, group);
            if (record.copy && record.identity.id != lead.identity.id)
                return of_group(group, "was founded twice");
        }
    }
    return NULL;
}

/* Whether a copy lacks what only a member that is down may have. */
static bool awaits_member(const struct group *g)
{
    return g->is_log_damaged || group_owes_entries(g) || g->damage.is_waiting;
}

/* Whether the group has a copy, and a majority runs of the configuration of each one. A new group also needs
 * a second node. */
static bool has_majority(uint32_t group)
{
    bool has_copy = false;
    uint32_t nodes = 0;
    for (uint32_t i = 0; i < world.nodes_n; i++)
        nodes += world.nodes[i].raft != NULL;
    for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        struct multiraft_group_info info = info_of(n, group);
        uint32_t running = 0;
        for (uint32_t i = 0; i < info.config.n; i++) {
            const struct node *server = node_by_id(info.config.servers[i].id);
            struct multiraft_group_info voter = info_of(server, group);
            if (voter.has_copy && awaits_member(&server->raft->groups[group]))
                continue;
            running +=
                info.config.servers[i].is_voter && voter.has_copy && voter.identity.id == info.identity.id;
        }
        if (info.has_copy &&
            (running <= group_config_voters(&info.config) / 2 || (info.config.is_new && nodes < 2)))
            return false;
        has_copy |= info.has_copy;
    }
    return has_copy;
}

void rest_progress_reset(void)
{
    memcpy(acked_before, world.acked, sizeof acked_before);
}

const char *rest_progress(void)
{
    for (uint32_t group = 0; group < world.conf.groups; group++) {
        /* More than can have been under way, so that one batch at least was submitted since. */
        if (world.acked[group] <= acked_before[group] + INFLIGHT_MAX && has_majority(group))
            return of_group(group, "commits nothing, though a majority of its voters runs");
    }
    return NULL;
}

/* Adds the number of the group's rows on each node to `rows`. */
static const char *group_at_rest(uint32_t group, uint64_t rows[NODES_MAX])
{
    struct candidate candidates[NODES_MAX];
    struct node *members[NODES_MAX];
    uint32_t n = 0, chosen[CONFIG_VOTERS];
    for (struct node *node = world.nodes; node < world.nodes + world.nodes_n; node++) {
        members[n] = node;
        candidates[n] = (struct candidate){.member = node->member, .zone = node->zone};
        n += node->is_member;
    }
    uint32_t voters = placement_choose(group, world.conf.groups, candidates, n, chosen), copies = 0;
    struct multiraft_group_info lead = info_of(members[chosen[0]], group);
    if (!lead.is_serving)
        return of_group(group, "is not led by its first choice");
    if (lead.config.n != voters)
        return of_group(group, "has too many or too few servers");
    for (uint32_t i = 0; i < voters; i++) {
        struct node *node = members[chosen[i]];
        struct group_record record = disk_group(node->disk, group);
        if (!group_config_is_voter(&lead.config, node->disk->id) || record.identity.id != lead.identity.id)
            return of_group(group, "is not where placement wants it");
        if (record.applied != lead.last_index || record.base != record.last_index)
            return of_group(group, "has a copy that is behind, or a log that is not cut");
        struct store_reader *reader = disk_inspect(node->disk);
        struct store_op row;
        for (enum err e = rows_seek(reader, record.copy, 0, bytes_of(NULL, 0), &row); e == OK;
             e = rows_next(reader, record.copy, &row))
            rows[node->number]++;
        disk_inspect_end(node->disk, reader);
    }
    for (uint32_t i = 0; i < n; i++)
        copies += info_of(members[i], group).identity.id != 0;
    return copies == voters ? NULL : of_group(group, "has left a copy behind");
}

const char *rest_reached(void)
{
    uint64_t rows[NODES_MAX] = {0};
    for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (n->is_member && (!n->raft || n->batch || n->mode != MULTIRAFT_SERVING))
            return "a node is down, busy, or has not finished leaving";
        if (n->is_member && (n->raft->is_slow || n->raft->delay_ms)) /* it probes its disk with commits */
            return "a node still counts its disk as slow";
        if (is_in_doubt(n))
            return "a damaged or restored disk is still in use";
    }
    for (uint32_t group = 0; group < world.conf.groups; group++) {
        const char *what = group_at_rest(group, rows);
        if (what)
            return what;
    }
    for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        if (store_count(n->disk->store, LOG_TABLE) ||
            store_count(n->disk->store, ROWS_TABLE) != rows[n->number])
            return "a disk has garbage";
    }
    return NULL;
}

static uint64_t commits_sum(void)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < world.nodes_n; i++)
        sum += world.nodes[i].commits;
    return sum;
}

void rest_verify(void)
{
    uint32_t write_ms = world.write_ms;
    world.write_ms = 0;
    world_await(rest_reached, REST_MS_MAX);
    world_run(IDLE_MS); /* for the statuses that are still on their way */
    world_await(rest_reached, REST_MS_MAX);
    uint64_t commits = commits_sum();
    world_run(IDLE_MS);
    if (commits_sum() != commits)
        fail("an idle cluster writes to its disks");
    for (uint32_t group = 0; group < world.conf.groups; group++)
        oracle_on_rest(group, info_of(rest_leader(group), group).identity.id);
    world.write_ms = write_ms;
}

uint32_t operator_recover(struct node *n)
{
    uint32_t lost = 0;
    for (uint32_t group = 0; n->raft && group < world.conf.groups; group++) {
        struct multiraft_loss loss;
        if (multiraft_loss_find(n->raft, group, &loss) != OK)
            continue;
        trace("n%u orders the recovery of group=%u", n->number, group);
        oracle_on_recovery(group, &loss);
        multiraft_recover(n->raft, group, &loss);
        n->due_ms = world.now_ms;
        lost++;
    }
    return lost;
}
