/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_ROUNDS_H
#define COVEY_REPLICATION_ROUNDS_H

/* Group commit across the partitions that a node leads. Batches are submitted in rounds: a batch that comes
 * during a round waits for the next one. So the batches of a round share their frames and their commits on
 * all nodes. Without a round under way, a batch begins one at once.
 *
 * The masks have a bit for each partition. No I/O and no clock: the caller ends a round that takes too long,
 * so that a group without a majority holds up no other group. */

#include <stdint.h>

/* Begins as zeros. */
struct rounds {
    uint64_t waiting; /* partitions with a batch for the next round */
    uint64_t running; /* partitions that the current round waits for; 0: no round is under way */
};

static inline void rounds_on_batch(struct rounds *r, uint32_t partition)
{
    r->waiting |= 1ull << partition;
}

/* The partition's batch is applied. Its next batch may be waiting already. */
static inline void rounds_on_applied(struct rounds *r, uint32_t partition)
{
    r->running &= ~(1ull << partition);
}

/* The leadership has ended, and its batch is dropped. */
static inline void rounds_on_close(struct rounds *r, uint32_t partition)
{
    r->waiting &= ~(1ull << partition);
    r->running &= ~(1ull << partition);
}

/* Later rounds do not wait for the batches that are under way now. */
static inline void rounds_on_timeout(struct rounds *r)
{
    r->running = 0;
}

/* Begins a round if one is due. Returns the partitions whose batches are to be submitted now. */
static inline uint64_t rounds_begin(struct rounds *r)
{
    if (r->running)
        return 0;
    r->running = r->waiting;
    r->waiting = 0;
    return r->running;
}

#endif
