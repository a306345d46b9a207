/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_QUEUE_STATE_OF_SHARD_H
#define COVEY_CORE_QUEUE_STATE_OF_SHARD_H

/* What a shard knows of its long queues: see long_queue.h, budget.h and alarms.h. */

#include "proto/base/log.h"

#include <stdint.h>

/* Where the messages of a queue take space. */
enum queue_pool { QUEUE_POOL_MEMORY, QUEUE_POOL_LOCAL_STORE, QUEUE_POOL_REPLICATED_STORE, QUEUE_POOLS };

/* How much excess all queues of the node may have in a pool. */
struct queue_budget {
    uint64_t bytes;        /* for a session that takes its messages */
    uint64_t idle_bytes;   /* for one that is offline or stuck */
    uint64_t usable_bytes; /* of the store, as both assume it */
    uint64_t renew_ms;     /* when both are calculated again (monotonic) */
};

struct long_queues {
    struct long_queue *v;
    uint32_t n, cap;
    uint32_t visit_at; /* the next one that a tick looks at */
    uint32_t
        unsearched; /* so many of the shard's session_slots were not looked at since the limits changed */
    struct queue_budget budgets[QUEUE_POOLS];
};

enum queue_limit {
    QUEUE_LIMIT_NONE,
    QUEUE_LIMIT_LEN,
    QUEUE_LIMIT_BYTES,
    QUEUE_LIMIT_MEMORY, /* the budget of that pool, or the node's memory */
    QUEUE_LIMIT_STORE,  /* the budget of one of the two stores */
};

enum queue_alarm_kind {
    QUEUE_ALARM_FILLING, /* an active session has used half of what it may */
    QUEUE_ALARM_FULL,    /* an active session has lost a message */
    QUEUE_ALARM_CAPPED,  /* it has lost one to a length that the operator has set */
    QUEUE_ALARM_KINDS,
};
enum { QUEUE_ALARMS_MAX = 8 }; /* of one kind */

struct queue_alarm {
    uint64_t until_ms; /* monotonic */
    uint64_t messages; /* that were dropped; for QUEUE_ALARM_FILLING, that wait */
    uint32_t id_hash;
    enum queue_limit limit;
    char client_id[LOG_ESCAPED_MAX];
};

struct queue_alarms {
    struct queue_alarm v[QUEUE_ALARM_KINDS][QUEUE_ALARMS_MAX];
    bool has_any; /* atomic for other threads */
};

#endif
