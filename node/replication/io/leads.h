/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_IO_LEADS_H
#define COVEY_REPLICATION_IO_LEADS_H

/* The groups that this node leads, between the replicated store and the shards that run their partitions. On
 * the replication thread. */

#include "cluster/raft/io/host.h"
#include "node/core/partition/partition.h"
#include "node/replication/entries.h"

struct io;

struct leads {
    struct host *host;
    struct io *io;
    struct log_sink *log;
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

void leads_on_event(struct leads *l, const struct multiraft_event *event);
/* Takes what is in the batch. */
void leads_submit(struct leads *l, const struct leadership *lead, struct store_batch *batch);
/* The shard has closed the partition; the group starts another leadership. */
void leads_resign(struct leads *l, const struct leadership *lead, enum err cause);
/* Tells the shards where the room of a group has changed. */
void leads_tell_room(struct leads *l);
/* Returns when no shard has a partition open, and so none reads the store. */
void leads_close(struct leads *l);

#endif
