/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_STATE_H
#define COVEY_CORE_ROAM_STATE_H

/* What a shard keeps of this folder, and the node of the others (struct roster_entry). What each is for
 * stands in claim.h, handoff.h, inquiry.h, missed_will.h, notice.h, peer_query.h and roster.h. */

#include "cluster/core/member.h"
#include "node/core/roam/peers.h"
#include "node/kit/ptrtab.h"
#include "proto/base/list.h"

struct handoff;

struct claims {
    struct list waiting; /* struct parked */
    uint64_t next;
};

struct handoffs {
    struct handoff *v;
    uint32_t n, cap;
    uint64_t publishers; /* of the handoffs: a bit by the hash of the client id */
    uint64_t behind;     /* those of them whose will waits here, and so all their further mail */
};

struct peer_queries {
    struct ptrtab by_id;
    struct list unsent, sent; /* since the last change of a member or a link */
    uint32_t member_changes;
    uint8_t what; /* enum rpc_will_what */
};

struct inquiries {
    struct peer_queries queries;
    struct list by_age;
};

struct notices {
    struct peer_queries queries;
    struct list pending; /* whose reports are not delivered yet, oldest first */
    uint64_t bytes;
    bool was_full; /* and that was logged */
};

struct missed_wills {
    struct peer_queries queries;
    struct list by_age;
    uint64_t bytes;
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
    bool has_owner_kinds;              /* RPC_FEATURE_OWNER_KINDS */
    bool has_other_acl;                /* see acl_config_differs_on() */
};

static inline bool roster_entry_may_trust_prefixes(const struct roster_entry *e)
{
    return !e->is_seen_before_0_4 && !e->has_owner_kinds;
}

#endif
