/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_STATE_H
#define COVEY_CORE_ROAM_STATE_H

/* What a shard keeps of this folder, and the node of the others (struct roster_entry). What each is for
 * stands in claim.h, handoff.h and roster.h. */

#include "cluster/core/member.h"
#include "node/core/roam/peers.h"
#include "proto/base/list.h"

struct handoff;

struct claims {
    struct list waiting; /* struct parked */
    uint64_t next;
};

struct handoffs {
    struct handoff *v;
    uint32_t n, cap;
};

struct roster_entry {
    struct node_id id; /* zero: nobody has the number */
    uint64_t epoch;    /* of its last start that is known */
    struct net_addr addr;
    char name[MEMBER_NAME_MAX];
    uint32_t number;
    bool is_bare; /* it has no local persistent sessions with subscriptions */
    bool reads_format_2;
    bool runs_0_4, is_seen_before_0_4; /* neither: it has not said what it runs */
};

#endif
