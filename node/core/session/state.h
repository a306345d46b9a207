/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_STATE_H
#define COVEY_CORE_SESSION_STATE_H

/* What a shard is about to store, and who waits for it: see persist.h. */

#include "node/core/session/blobs_state.h"
#include "proto/base/list.h"
#include "storage/batch.h"

struct pending;
struct session;

struct sealed {
    struct session *session; /* NULL: ended meanwhile */
    uint64_t from;           /* its messages [from, to) are in the batch */
    uint64_t to;
    uint64_t reserved;
};

/* A set of client ids that may have some more. */
enum { ENDS_BITS = 1 << 16 };
struct ends {
    bool any;
    uint64_t v[ENDS_BITS / 64]; /* by hash */
};

struct persist {
    struct store_batch ops;         /* all, in order, for the next batch */
    struct store_batch keep;        /* again those of them that must hold in the end */
    struct store_batch keep_sealed; /* likewise of the batch under way, for trying again */
    struct list sessions;           /* with queue or state to store */
    struct list sessions_deferred;  /* with only acknowledgements to store, see persist_defer.h */
    uint32_t touched;               /* so many have been since the last batch */
    struct pending **waiting;       /* for what is in the next batch */
    uint32_t waiting_n, waiting_cap;
    struct pending **sealed_waiting;
    uint32_t sealed_waiting_n, sealed_waiting_cap;
    struct sealed *sealed;
    uint32_t sealed_n, sealed_cap;
    struct blobs blobs;
    uint64_t retained_sealed; /* retained changes in the batch under way */
    uint64_t retained_bytes;  /* of changes of other nodes, in the next batch */
    uint64_t retained_bytes_sealed;
    uint64_t retained_arrived; /* how many of these there were so far, and up to the batch under way */
    uint64_t retained_arrived_sealed;
    struct ends ends;        /* stored sessions that end in the next batch, see persist_is_ending() */
    struct ends ends_sealed; /* and in the one under way */
    uint64_t retry_ms;       /* after a failure: not before (monotonic) */
    uint32_t retry_wait_ms;  /* so long after it: soon at first, as there may be room again; 0: none */
    uint32_t urgent;         /* somebody waits and no acknowledgement can help */
    uint32_t subs_put;       /* records of subscriptions so far */
    uint32_t changes;        /* see shard_changes() */
    uint32_t changes_sealed; /* up to the last batch */
    uint32_t deferred_ops;   /* how many of `ops` nobody waits for */
    uint64_t deferred_bytes; /* that shard_take_deferred() has taken since the last batch */
    uint64_t flush_ms;       /* when deferred changes are due (monotonic); 0: there are none */
    uint8_t is_wanted;       /* a batch is wanted soon, whatever subscribers acknowledge */
    uint8_t has_retained;    /* `ops` has a change of a retained message that is not deferred */
    uint8_t is_hurried;      /* somebody waits for `ops`, deferred or not: see persist_hurry() */
    uint8_t has_paused;      /* publishers, see memory/store_pace.h */
    uint8_t is_stopping;
    uint8_t in_flight;
    uint8_t has_failed;        /* the last commit failed */
    uint8_t has_lost_retained; /* with retained changes, since one was stored */
    uint8_t batch;             /* number of the next one, from 1 to 255 and again from 1 */
    uint8_t batch_sealed;      /* of the last one */
    uint64_t lost[4];          /* batches that have failed since one was stored, a bit each */
};

#endif
