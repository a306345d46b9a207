/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PEERS_H
#define COVEY_CORE_PEERS_H

/* What the shards know of the other nodes of a cluster. Written by the cluster thread, read by all shards
 * without locks; each field is atomic by itself, and a shard that reads a state which has just passed does no
 * harm: what it sends to a peer that is gone comes back as undeliverable. */

#include "proto/base/bytes.h"
#include "proto/rpc/node_id.h"

enum { PEERS_MAX = 64 /* other nodes */, PEER_SLOTS = 64 /* sets of routes, see routes.h */ };

/* Whether the node may act on what its own store has, see runs.h. */
enum store_verdict {
    VERDICT_ACCEPTED, /* by a peer, or none has answered in time */
    VERDICT_AWAITED,  /* in this run or, if the store is outdated, in the next one */
    VERDICT_SET_BACK, /* the node's memory is from a snapshot too, so its connections have ended long ago */
};

struct peers {
    uint64_t slots_live;         /* slots whose routes count: of peers that live */
    uint64_t slots_away;         /* of dead peers: the routes of their local persistent sessions */
    uint64_t unknown;            /* peers of which nobody can say what they subscribe to: perhaps all */
    uint64_t partitions_unknown; /* replicated partitions whose routes are not known; written by the shards */
    uint64_t shards_importing;   /* shards that may have local persistent sessions; written by the shards */
    uint64_t import_blocks;      /* see imports_block(); written by the shards */
    uint64_t importing;          /* peers that have last said that they have such a shard */
    uint64_t sessions_merged;    /* by imports; written by the shards */
    uint64_t partition_changes;  /* grows with what partitions are to store; written by the shards */
    uint64_t is_key_stored;      /* not 0: the node has stored its key, see partition/key.h */
    uint8_t slot_peer[PEER_SLOTS]; /* the number of the peer that a slot belongs to */
    uint64_t live;                 /* peers that are not dead */
    struct node_id ids[PEERS_MAX]; /* by number; set before the peer lives, for good */
    uint64_t congested;      /* peers whose link has half of its ring in use: no more QoS 1 and 2 is read */
    uint64_t full;           /* all of it: QoS 0 is dropped */
    uint64_t routes_acked;   /* every reachable peer knows our route changes up to this number */
    uint32_t count;          /* peers that live */
    uint32_t link_changes;   /* links that have ended or begun: clients may have been elsewhere unheard */
    uint32_t member_changes; /* grows after a peer was linked, has died or was forgotten */
    uint64_t members;        /* all peers, living or dead */
    uint32_t missed; /* peers of which nothing has been heard since our start, and that may be starting too */
    uint64_t old; /* members that were not last seen with 0.3.0 or later, and so cannot read store format 2 */
    uint64_t maybe_before_0_4;      /* members that run 0.3.0 or older, or have not said what they run */
    uint64_t seen_before_0_4;       /* those of them that were last seen with such a release */
    uint64_t trusting_prefixes;     /* members that may run 0.4.0, see rpc_features_trust_prefixes() */
    uint64_t other_acl;             /* see acl_config_differs_on(); written by shard 0 */
    uint64_t never_linked;          /* members that this node knows only from gossip */
    uint64_t uses_attrs;            /* not 0: a listener has client_attrs or publisher_properties */
    uint64_t shards_with_histories; /* that run a history or have a definition; written by the shards */
    uint64_t absent;                /* peers without a link */
    uint64_t has_drain; /* not 0: a drain has begun, and a load balancer may close this node's connections */
    uint32_t is_draining;    /* clients are told to go to another node */
    uint32_t is_held;        /* and no message is taken: the sessions are being copied to another cluster */
    uint64_t disk_wait_ms;   /* written by shard 0 */
    uint64_t lacks_retained; /* not 0: a comparison of retained messages is due or under way */
    uint64_t store_verdict;  /* enum store_verdict */
    /* Not 0: the mirror is newer than the store, which was restored before the run with this epoch. Written
     * by shard 0. */
    uint64_t restored_epoch;
    uint64_t owed_n[PEERS_MAX]; /* messages that an earlier release has kept for the peer, see old_debts.h */
    uint64_t owed_bytes[PEERS_MAX];
};

static inline uint64_t peers_get(const uint64_t *v)
{
    return __atomic_load_n(v, __ATOMIC_ACQUIRE);
}

/* The time by which every timeout that waits for another node's commit is longer now. It is 0 unless the
 * disks of a partition's majority are slow. */
static inline uint64_t peers_disk_wait_ms(const struct peers *p)
{
    return peers_get(&p->disk_wait_ms);
}

static inline uint64_t peers_behind(const struct peers *p, uint64_t slots)
{
    uint64_t out = 0;
    for (; slots; slots &= slots - 1) {
        unsigned slot = (unsigned)__builtin_ctzll(slots);
        out |= 1ull << __atomic_load_n(&p->slot_peer[slot], __ATOMIC_RELAXED);
    }
    return out;
}
/* The peers that live, a bit each, behind a set of slots. */
static inline uint64_t peers_of_slots(const struct peers *p, uint64_t slots)
{
    return peers_behind(p, slots & peers_get(&p->slots_live));
}
/* Who is to get a message of QoS 1 or 2 that matches these slots: also peers that are away, and those of
 * which nothing is known. A slot that changes between live and away is put into the one set before it leaves
 * the other, so two reads could miss it. */
static inline uint64_t peers_wanting(const struct peers *p, uint64_t slots)
{
    uint64_t counted = peers_get(&p->slots_live);
    counted |= peers_get(&p->slots_away);
    counted |= peers_get(&p->slots_live);
    return peers_behind(p, slots & counted) | peers_get(&p->unknown);
}
static inline uint32_t peers_link_changes(const struct peers *p)
{
    return __atomic_load_n(&p->link_changes, __ATOMIC_RELAXED);
}
static inline bool peers_is_held(const struct peers *p)
{
    return __atomic_load_n(&p->is_held, __ATOMIC_ACQUIRE) != 0;
}
/* Whether stored wills, delayed messages and requests have to wait, because they may be from a snapshot. */
static inline bool peers_doubt_store(const struct peers *p)
{
    return peers_get(&p->store_verdict) != VERDICT_ACCEPTED;
}
static inline bool peers_has_old(const struct peers *p)
{
    return peers_get(&p->old) != 0;
}
/* The newest store format that all members can read. */
static inline uint32_t peers_store_format(const struct peers *p)
{
    return peers_has_old(p) ? 1 : peers_get(&p->maybe_before_0_4) ? 2 : 3;
}
/* One thread at a time. */
static inline void peers_bit_set(uint64_t *mask, uint32_t peer, bool is_set)
{
    __atomic_store_n(mask, (*mask & ~(1ull << peer)) | (uint64_t)is_set << peer, __ATOMIC_RELEASE);
}
static inline bool peers_has_other_acl(const struct peers *p, uint32_t peer)
{
    return peers_get(&p->other_acl) >> peer & 1;
}
static inline void peers_set_formats(struct peers *p, uint32_t peer, bool reads_2, bool reads_3)
{
    peers_bit_set(&p->old, peer, !reads_2);
    peers_bit_set(&p->maybe_before_0_4, peer, !reads_3);
}
/* Whether nodes before 0.4.0 get no link. Such a node would take a history for a client's session, and ignore
 * tenants. Neither feature works while one is a member already, so others like it may still come then. */
static inline bool peers_need_0_4(const struct peers *p)
{
    return (peers_get(&p->shards_with_histories) && !peers_get(&p->maybe_before_0_4)) ||
           (peers_get(&p->uses_attrs) && !peers_get(&p->seen_before_0_4));
}
/* Whether all members were last seen with 0.5.0 or later. */
static inline bool members_have_0_5(const struct peers *p)
{
    return !peers_get(&p->maybe_before_0_4) && !peers_get(&p->trusting_prefixes);
}
/* The members that were last seen with an earlier release. */
static inline uint64_t peers_seen_before_0_5(const struct peers *p)
{
    return peers_get(&p->seen_before_0_4) |
           (peers_get(&p->trusting_prefixes) & ~peers_get(&p->maybe_before_0_4));
}
static inline uint64_t peers_members(const struct peers *p)
{
    return peers_get(&p->members);
}
static inline bool peers_any(const struct peers *p)
{
    return __atomic_load_n(&p->count, __ATOMIC_RELAXED) != 0;
}
static inline bool peers_is_linked(const struct peers *p, uint32_t peer)
{
    return (peers_get(&p->live) & ~peers_get(&p->absent)) >> peer & 1;
}

/* Is there anybody who could have a session, or may be there in a moment? */
static inline bool peers_may_answer(const struct peers *p)
{
    return peers_any(p) || __atomic_load_n(&p->missed, __ATOMIC_RELAXED) != 0;
}

#endif
