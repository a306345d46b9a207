/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_STATE_H
#define COVEY_CORE_PARTITION_STREAM_STATE_H

/* The parts of streams that a partition and a shard contain. */

#include "node/core/partition/endpoint.h"
#include "node/kit/uidset.h"
#include "proto/shard/messages.h"

struct high_water_mark;
struct outbox_draft;
struct send_queue;
struct unmatched;

/* A destination of streams: a partition, or the local sessions of the node behind a link. */
enum { DESTINATION_NODE = PARTITIONS_MAX, DESTINATIONS = DESTINATION_NODE + LINKS };

/* Where streams begin: a partition, or the local sessions of a shard. */
struct source {
    struct shard *shard;
    struct partition *partition; /* NULL: local */
    uint64_t number;             /* the last one given to a message or, in a partition, to a session */
    uint64_t incarnation;        /* numbers of different incarnations have nothing to do with each other */
    uint64_t stored;             /* of a local one: its outbox records up to this number are committed */
    uint64_t bytes;              /* of the messages in its send queues, and of the unmatched ones */
    uint64_t records;            /* in its outbox */
    uint64_t tunnels;            /* that the partition has had, see stream/receiver.h */
    uint32_t blobs;              /* that are under way, see blob_sender.h */
    struct outbox_draft *draft;  /* may be NULL */
    struct unmatched *unmatched; /* of a local one, see unmatched.h; may be NULL */
    struct send_queue *send_queues[DESTINATIONS];
};

/* A destination's high-water marks, one for each source; see stream/receiver.h. */
struct high_water_marks {
    struct high_water_mark **v;
    uint32_t n, cap;
    bool is_dirty;
    bool is_raised; /* the next batch raises a mark, and so has to store all messages below that mark */
};

/* Which delayed messages a partition has had, see receipts.h. */
struct receipts {
    struct uidset unstored; /* those that the rows may lack; the windows of the sources bound their number */
    uint64_t batch;         /* the last one with a receipt */
    uint64_t sweep_ms;      /* the old ones are not deleted before this */
    uint64_t swept;         /* the last one that this sweep has looked at */
};

/* Names the local source of a node's shard in its streams. That of a partition has the partition's number. */
static inline uint64_t source_of_shard(uint64_t member, uint32_t shard)
{
    return (member & ~(uint64_t)UINT8_MAX) | shard | 1ull << 63;
}

#endif
