/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_DEBTS_I_H
#define COVEY_CORE_DEBTS_I_H

/* The inside of debts, for the file that takes them and the one that pays. */

#include "node/core/roam/forward.h"
#include "node/core/shard_i.h"

enum { DEBT_KEY_N = 8, DEBT_OTHER = 0x80 /* of the first byte of a key */ };

/* One that is in memory: sent, or about to be. */
struct debt {
    struct list link;
    uint64_t number;
    uint64_t uid;
    struct msg *msg; /* owned */
    uint32_t bytes;
    bool is_refused; /* to be sent again */
    uint16_t filter_n;
    uint16_t group_n;
    uint8_t text[]; /* of a shared subscription: filter, group */
};

/* A member, as this shard owes it something. */
struct creditor {
    bool is_tail;     /* all that is committed is in memory: what is stored next follows directly */
    bool is_waiting;  /* for the commit of what was stored while it was away */
    struct list list; /* struct debt, the oldest first */
    uint32_t list_n;  /* of these */
    uint64_t list_bytes;
    uint32_t refused_n; /* of these again */
    uint64_t again_ms;  /* when those that were refused are sent again, */
    bool is_full;       /* or only the first of them: the peer has taken nothing since */
    uint64_t next;      /* the least number that was not yet read */
    uint64_t seen_from; /* what was read of the batch under way, which was in the store already: */
    uint64_t seen_to;   /* numbers from here to before there */
    uint64_t count;     /* what it is owed, committed or not */
    uint64_t bytes;
    uint32_t fresh_n;     /* of that not committed, without held ones */
    uint32_t shard_first; /* whose debts are paid first: of a time with more shards, the highest of them */
    uint64_t *settled;    /* numbers, in order: over, but the store could not delete them */
    uint32_t settled_n;
    struct fchunk *chunk;            /* being filled with debts */
    struct fchunk *kept, **kept_end; /* new messages that wait for the turn */
};

struct creditor *creditor_get(struct shard *sh, uint32_t peer);
static inline uint32_t debt_peer(uint64_t number)
{
    return (uint32_t)(number >> 56) & (PEERS_MAX - 1);
}
static inline uint32_t debt_shard(uint64_t number)
{
    return (uint32_t)(number >> 48) & 0xff;
}
/* The first number of a shard's debts to a peer. */
static inline uint64_t debt_first(uint32_t peer, uint32_t shard)
{
    return (uint64_t)(DEBT_OTHER | peer) << 56 | (uint64_t)shard << 48;
}
static inline struct bytes debt_key(uint8_t buf[DEBT_KEY_N], uint64_t number)
{
    be64_put(buf, number);
    return bytes_of(buf, DEBT_KEY_N);
}
/* Is it one of debts_note(), of this life of the node? */
bool debt_is_note(const struct shard *sh, uint64_t number);
/* One more is owed to the peer, or one less. */
void debt_more(struct shard *sh, uint32_t peer, uint32_t bytes);
void debt_less(struct shard *sh, uint32_t peer, uint32_t bytes);
/* To the end of the list, and on its way. Takes the reference of msg. */
void debt_send_fresh(struct shard *sh, struct creditor *c, const struct debt_fresh *f);
/* What is in memory of those that are stored. */
void creditor_drop_list(struct creditor *c);
void debts_drop_marks(struct debts *d);
/* It is over: its record is deleted in the next batch. uid: what the peer has noted of it, or 0. */
void debts_settle(struct shard *sh, uint64_t number, uint64_t uid);
/* The store is about to be read from the beginning, and may still have some that are over. */
void creditor_note_settled(const struct debts *d, uint32_t peer);
bool creditor_has_settled(const struct creditor *c, uint64_t number);

#endif
