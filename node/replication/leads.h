/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_LEADS_H
#define COVEY_REPLICATION_LEADS_H

/* The groups that this node leads, between the replicated store and the shards that run their partitions.
 * There is no I/O, clock or thread here. The host calls in from the thread of the replicated store. */

#include "cluster/raft/multiraft.h"
#include "node/core/partition/partition.h"
#include "node/replication/entries.h"
#include "node/replication/rounds.h"

struct leads_host {
    struct multiraft *(*raft)(void *ctx);
    struct store *(*file)(void *ctx); /* the store of that node */
    /* Has fn called on the partition's shard, in the order of these calls. Any thread. If the node ends
     * first, leads_call_drop() frees arg. */
    void (*call)(void *ctx, uint32_t partition, void (*fn)(struct shard *sh, void *arg), void *arg);
    /* Has leads_on_answered() called. On a shard's thread. */
    void (*answered)(void *ctx, uint32_t partition);
};

/* The host sets the fields up to has_rounds, and all others to zero. */
struct leads {
    const struct leads_host *host;
    void *ctx;
    struct log_sink *log;
    bool has_rounds; /* false: each batch is submitted at once */
    struct rounds rounds;
    uint64_t round_until_ms; /* later rounds wait no longer for the current one; 0: there is none */
    struct lead_slot {
        struct leadership lead; /* epoch 0: the node does not lead the group */
        uint64_t index;         /* of the entry that is under way; 0: none is */
        struct entries entries; /* of the batch that is under way */
        struct store
            *rows; /* not NULL: the entries are an earlier leader's, and the partition opens after them */
        enum rows_state rows_state;
        enum partition_room room;
        bool is_put_off; /* its next entry waits for a later commit */
    } of[PARTITIONS_MAX];
    uint32_t put_off_next;
};

static inline bool lead_slot_is_busy(const struct lead_slot *slot)
{
    return slot->entries.next != ENTRIES_NONE || slot->is_put_off || slot->index;
}

void leads_on_event(struct leads *l, const struct multiraft_event *event);
/* Takes what is in the batch, for the next round. */
void leads_submit(struct leads *l, const struct leadership *lead, struct store_batch *batch);
/* The shard has learnt that the partition's batch is stored, and has submitted the next one if it had any. */
void leads_on_answered(struct leads *l, uint32_t partition);
/* Begins the next round if it is due. Call it after the requests that have arrived together, and at
 * round_until_ms. */
void leads_flush(struct leads *l, uint64_t now_ms);
/* As replicator.resign(). The group starts another leadership. */
void leads_resign(struct leads *l, const struct leadership *lead, enum err cause);
/* Tells the shards where the room of a group has changed, and submits entries that have waited. Once a tick.
 */
void leads_tell_room(struct leads *l);
/* Tells the shards to close all partitions. The host closes the store only after they have done so. */
void leads_close(struct leads *l);
void leads_call_drop(void *arg);

#endif
