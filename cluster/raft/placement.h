/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_PLACEMENT_H
#define COVEY_CLUSTER_RAFT_PLACEMENT_H

/* Placement: which members vote in a group. Rendezvous hashing (Thaler and Ravishankar, 1998) ranks the
 * members for each group, so a member that comes or goes moves few copies but its own. Groups are too few for
 * chance to spread them evenly. So they choose in the order of their numbers, and pass over a member that has
 * more than its share of copies or leads (bounded loads: Mirrokni, Thorup and Zadimoghaddam, 2018). The last
 * groups prefer the members that have too few copies. */

#include "cluster/raft/config.h"

struct candidate {
    uint64_t member;
    uint64_t zone;       /* 0: none, which differs from every zone */
    bool is_fallback;    /* chosen only where the others are too few */
    bool is_unavailable; /* not chosen for this group; the other groups count on it */
};

/* The key of a member's or a zone's name; 0 for an empty name. */
uint64_t placement_key(const char *name);
/* The rank of a member in a group: the highest comes first. All nodes and versions must agree on it. */
uint64_t placement_score(uint32_t group, uint64_t member);

/* Chooses up to CONFIG_VOTERS of n candidates, in different zones as far as possible. Writes their indexes to
 * chosen, the preferred leader first, and returns their number. */
uint32_t placement_choose(uint32_t group, uint32_t groups, const struct candidate *candidates, uint32_t n,
                          uint32_t chosen[CONFIG_VOTERS]);

#endif
