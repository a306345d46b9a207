/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_RECORDS_H
#define COVEY_CLUSTER_RAFT_RECORDS_H

/* The layout of the replicated store's file. It is an ordinary store (storage/store.h) that uses three
 * tables:
 *
 *     RECORDS_TABLE   "n"                      the node's record
 *                     "g" group                a group's record
 *                     "p" be64 id              the record of a peer's disk
 *                     "d" group                be32 copy, its gaps (spans.h): this copy is damaged
 *     LOG_TABLE       be32 copy, be64 index    be64 term, kind, data
 *     ROWS_TABLE      be32 copy, table, key    the value
 *
 * Every copy of a group gets a number that this file never uses again. So one write of the group's record
 * replaces or drops a copy of any size; the rows under a number that no record names are garbage.
 *
 * No peer can repair a term or a vote. So each record of RECORDS_TABLE has a duplicate, whose key begins with
 * the capital letter. Releases up to 0.3.0 ignore the duplicates. */

#include "cluster/raft/config.h"
#include "proto/base/buffer.h"
#include "storage/store.h"

#define RECORDS_TABLE STORE_META
#define LOG_TABLE     STORE_QUEUE
#define ROWS_TABLE    STORE_STATE

enum { RECORDS_FORMAT = 1, COPY_PREFIX_BYTES = 4, GROUP_ENDED_MAX = 8, GROUP_TERMS_MAX = 4 };
enum { EARLIER_BOOTS_MAX = 6 };

struct node_record {
    uint64_t id;
    uint32_t groups;
    uint64_t generation; /* see witness.h */
    uint32_t last_copy;  /* the highest number that a copy has had */
    bool is_founded;
    uint64_t log_boot;  /* the last start in which a log has changed, see witness.h */
    uint64_t former_id; /* the id of the snapshot whose copies this store has kept, see recovery.h; 0: none */
    uint64_t rolled_back; /* a bit for each of those copies whose group has needed a forced recovery */
};

/* Tells apart the groups that have had one group number. A founding or a forced recovery makes a new one. */
struct group_identity {
    uint64_t id;         /* random; 0: none */
    uint64_t founded_ms; /* the founder's wall clock; a forced recovery keeps it */
    uint32_t recoveries;
};

struct log_position {
    uint64_t index, term;
};

/* Raft's order of logs, given their ends: by term, then by index. */
static inline bool log_position_is_before(struct log_position a, struct log_position b)
{
    return a.term != b.term ? a.term < b.term : a.index < b.index;
}

struct group_record {
    struct group_identity identity;
    /* Term and vote outlive a copy. A node that forgot them could help a deposed leader to commit. */
    uint64_t term;
    uint64_t voted_for;
    uint32_t copy;              /* 0: this node has none, and the next six fields are empty */
    uint64_t base, base_term;   /* the last entry that was cut from the log */
    uint64_t last_index;        /* the end of the log */
    uint64_t applied;           /* the rows are the result of the entries up to this index */
    struct group_config config; /* as of `applied` */
    uint64_t config_index;
    uint64_t ended[GROUP_ENDED_MAX]; /* tombstones: ids of groups that exist no more, the latest first */
    /* Where the last terms of the log begin, the latest first, back to `applied`. This identifies an entry
     * that cannot be read. */
    struct log_position terms[GROUP_TERMS_MAX];
    struct log_position promised; /* where the log ended before it lost entries, see log_repair.h */
    /* The copy comes from a snapshot or a store that did not open, and may lack changes without a sign. It
     * takes no part in Raft, and is kept for a forced recovery until the group has a leader. */
    bool is_salvaged;
};

/* The newest state of another node's disk that this node has heard of. */
struct peer_record {
    uint64_t id;
    uint64_t boot;
    uint64_t generation;
    bool is_stale;
    uint64_t contact_generation;
    uint64_t earlier_boots[EARLIER_BOOTS_MAX]; /* the starts before `boot`, the latest first; 0: none */
};

void node_record_put(struct store_batch *b, const struct node_record *r);
void group_record_put(struct store_batch *b, uint32_t group, const struct group_record *r);
bool is_peer_record_key(struct bytes key); /* also that of a duplicate */
void peer_record_put(struct store_batch *b, const struct peer_record *r);
void damage_record_put(struct store_batch *b, uint32_t group, uint32_t copy, struct bytes gaps);
void damage_record_del(struct store_batch *b, uint32_t group);
/* Overwrites a damaged record with its duplicate, or deletes it if it has none. */
MUST_USE enum err record_restore(struct store_batch *b, struct store_reader *reader, struct bytes key);
/* Returns true if a record may be lost together with its duplicate. may_lack() tells whether a key that
 * begins with the prefix may be missing. */
bool records_may_be_lost(struct store_reader *reader, uint32_t groups,
                         bool (*may_lack)(void *ctx, struct bytes prefix), void *ctx);

/* The term of an entry from `applied` on; 0 if the record does not tell. */
uint64_t group_record_term(const struct group_record *r, uint64_t index);

/* The get functions need an open snapshot. A record that makes no sense is ERR_CORRUPT. */

/* ERR_NOTFOUND: the file is new. ERR_VERSION: a newer program has written it. */
MUST_USE enum err node_record_get(struct store_reader *reader, struct node_record *out);
/* A group that has no record yet gives an empty one. */
MUST_USE enum err group_record_get(struct store_reader *reader, uint32_t group, struct group_record *out);
/* ERR_NOTFOUND: this node has never heard of the id. */
MUST_USE enum err peer_record_get(struct store_reader *reader, uint64_t id, struct peer_record *out);
/* Appends the gaps of a damaged copy. ERR_NOTFOUND: the copy is not known to be damaged. */
MUST_USE enum err damage_record_get(struct store_reader *reader, uint32_t group, uint32_t copy,
                                    struct buffer *gaps);

#endif
