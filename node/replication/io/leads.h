/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_IO_LEADS_H
#define COVEY_REPLICATION_IO_LEADS_H

/* The groups that this node leads, between the replicated store and the shards that run their partitions. On
 * the replication thread. */

#include "cluster/raft/io/host.h"
#include "node/core/partition/partition.h"
#include "node/replication/entries.h"
#include "node/replication/io/rounds.h"

struct event;
struct event_base;
struct io;

struct leads {
    struct host *host;
    struct io *io;
    struct log_sink *log;
    /* Called on a shard's thread; has leads_on_answered() called on the replication thread. */
    void (*post_answered)(void *ctx, uint32_t partition);
    void *ctx;
    bool has_rounds; /* false: each batch is submitted at once */
    struct rounds rounds;
    struct event *round_timer;
    struct lead_slot {
        struct leadership lead; /* epoch 0: the node does not lead the group */
        uint64_t index;         /* of the entry that is under way; 0: none is */
        struct entries entries; /* of the batch that is under way */
        uint32_t submitted;     /* of them */
        struct store
            *rows; /* not NULL: the entries are an earlier leader's, and the partition opens after them */
        bool has_room;
    } of[PARTITIONS_MAX];
};

/* The caller has set the fields from `io` to `has_rounds`, and all others to zero. */
void leads_init(struct leads *l, struct event_base *base);
void leads_fini(struct leads *l);

void leads_on_event(struct leads *l, const struct multiraft_event *event);
/* Takes what is in the batch, for the next round. */
void leads_submit(struct leads *l, const struct leadership *lead, struct store_batch *batch);
/* The shard has learnt that the partition's batch is stored, and has submitted the next one if it had any. */
void leads_on_answered(struct leads *l, uint32_t partition);
/* Begins the next round if it is due. Call after the requests that have arrived together. */
void leads_flush(struct leads *l);
/* The shard has closed the partition; the group starts another leadership. */
void leads_resign(struct leads *l, const struct leadership *lead, enum err cause);
/* Tells the shards where the room of a group has changed. */
void leads_tell_room(struct leads *l);
/* Returns when no shard has a partition open, and so none reads the store. */
void leads_close(struct leads *l);

#endif
