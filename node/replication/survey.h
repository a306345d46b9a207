/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_SURVEY_H
#define COVEY_REPLICATION_SURVEY_H

/* From what gossip and Raft know to what the node does and reports: when the groups may be founded, and where
 * there is no majority. No I/O and no clock. */

#include "cluster/raft/multiraft.h"
#include "node/core/partition/status.h"

/* A node that starts gives the others so long before it takes them for dead. */
enum { SURVEY_MEET_MS = 3000 };

struct survey_member {
    const char *name;
    uint64_t key;            /* among Raft's members */
    struct net_addr address; /* port 0: Raft has no link to it */
    bool is_linked, is_dead;
    bool has_left; /* it may still run, but is about to stop */
    bool is_old;   /* when it was last linked, it ran a release without partitions */
    bool imports_sessions, fetches_retained;
    uint64_t away_ms; /* how long it has had no link, at most since this node's start */
};

struct survey {
    struct survey_member members[REPLICATION_NODES_MAX]; /* the first is this node */
    uint32_t members_n;
    uint32_t expect;
    bool serves; /* cluster.without_majority */
    uint64_t up_ms;
    bool is_founded;
    uint32_t groups_n;
    struct multiraft_health groups[PARTITIONS_MAX];
    uint64_t lost;    /* groups that need a forced recovery, a bit each */
    uint64_t unknown; /* groups whose routes this node has not had since its start */
};

/* Whether the cluster has fewer than three nodes. A voter counts even when gossip has forgotten it. */
bool survey_is_small(const struct survey *s);
bool survey_may_found(const struct survey *s);
struct partition_outage survey_outage(const struct survey *s);
void survey_status(const struct survey *s, struct replication_status *out);

#endif
