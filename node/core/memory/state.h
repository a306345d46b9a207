/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MEMORY_STATE_H
#define COVEY_CORE_MEMORY_STATE_H

/* How near a node is to node.memory_limit. The I/O layer measures that, and any thread may read it. */

#include <stdint.h>

struct node;

enum memory_level {
    MEMORY_AMPLE,
    MEMORY_HALF,      /* from 50 %: stored messages leave the memory, and memory_admits() may refuse */
    MEMORY_LOW,       /* from 75 %: few large packets are read at a time */
    MEMORY_FULL,      /* from 85 %: no large packet begins */
    MEMORY_EXHAUSTED, /* from 95 %: new connections are closed, and QoS 0 is dropped */
};

struct memory_use {
    _Atomic uint64_t limit_bytes;  /* 0: none */
    _Atomic uint64_t used_bytes;   /* without the pages of files such as the store, which are only a cache */
    _Atomic uint64_t loaded_bytes; /* that queues have read from a store since the last measurement */
    _Atomic uint64_t alarm_until_ms; /* monotonic */
    _Atomic int level;               /* enum memory_level */
};

/* A shard's two walks over its session_slots, see queue_walks.c. */
struct memory_walks {
    uint32_t reclaim_at;
    uint32_t wake_at;
    uint32_t wake_laps; /* that are left; 0: no queue waits for memory */
};

struct memory_use *node_memory(struct node *n);
/* Takes a new measurement. */
void memory_use_set(struct memory_use *m, uint64_t used_bytes);

#endif
