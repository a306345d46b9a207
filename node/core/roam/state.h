/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_STATE_H
#define COVEY_CORE_ROAM_STATE_H

/* What a shard keeps of this folder, and the node of the others (struct roster_entry). What each is for
 * stands in claim.h, handoff.h, debts.h, parcel.h and roster.h. */

#include "cluster/core/member.h"
#include "node/core/roam/got.h"
#include "node/core/roam/peers.h"
#include "node/kit/ptrtab.h"
#include "proto/base/list.h"

struct creditor;
struct debt_fresh;
struct handoff;
struct rpc_arena;
struct settled;

struct claims {
    struct list waiting; /* struct parked */
    uint64_t next;
};

struct handoffs {
    struct handoff *v;
    uint32_t n, cap;
};

struct debts_fresh {
    struct debt_fresh *v;
    uint32_t n, cap;
};

struct debts {
    uint64_t owed;    /* members, a bit each, that are away or being paid: what is for them is stored */
    uint64_t turning; /* what is new waits for the last of it, see debts.h */
    uint64_t due;     /* something is to be done at the end of the turn */
    uint64_t here;    /* reached: the cluster thread takes what is for them */
    uint64_t refused; /* could not store what they were sent, and get it again */
    struct creditor *of[PEERS_MAX]; /* NULL: never owed anything */
    struct debts_fresh fresh, sealed;
    struct settled *settled, *settled_sealed;
    uint32_t settled_n, settled_cap, settled_sealed_n, settled_sealed_cap;
    struct list marks; /* see debts_wait() */
};

struct parcels {
    struct list moving;         /* struct parcel: something is to be done for it */
    struct list resting;        /* the others: they wait for a member that is away */
    uint64_t rest_ms;           /* when those are looked at again */
    uint32_t link_changes;      /* struct peers' then */
    bool holds_unstored;        /* one of them holds something aside that waits for a batch */
    struct ptrtab imports;      /* struct import, by its number at the holder */
    struct ptrtab imports_here; /* those with a session here, by its number */
    uint64_t imports_ms;        /* when their holders are asked again */
    struct rpc_arena *arena;
    struct got got;
};

struct roster_entry {
    struct node_id id; /* zero: nobody has the number */
    uint64_t epoch;    /* of its last start that is known */
    struct net_addr addr;
    char name[MEMBER_NAME_MAX];
    uint32_t number;
    bool is_bare; /* it has no persistent sessions with subscriptions: nothing is owed to it while it is away
                   */
};

#endif
