/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_SKEW_H
#define COVEY_KIT_SKEW_H

/* How another node's time differs from ours, and how well that is known. */

#include <stdint.h>

struct skew {
    uint64_t ahead_ms; /* modulo 2^64: a time of the other node is less this here */
    uint64_t doubt_ms; /* by so much that may be wrong, in either direction */
};

/* The other node has read theirs_ms at some moment of the last within_ms, and it is ours_ms now. Clocks that
 * may be less than a second apart count as the same, so that records stay alike on both nodes. */
struct skew skew_of(uint64_t theirs_ms, uint64_t ours_ms, uint64_t within_ms);

/* What was known age_ms ago of a node that has run since, where that is more exact than `now` and fits it. */
struct skew skew_best(struct skew before, uint64_t age_ms, struct skew now);

/* The latest moment here that a time of the other node may stand for. */
static inline uint64_t skew_latest(struct skew s, uint64_t theirs_ms)
{
    return theirs_ms - s.ahead_ms + s.doubt_ms;
}

#endif
