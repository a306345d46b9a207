/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_HLC_H
#define COVEY_KIT_HLC_H

/* A hybrid logical clock: stamps that follow the machine's clock where it moves, and are greater than every
 * stamp that was given or seen before where it does not. Milliseconds << 16 | a count. What was caused by
 * another change has the greater stamp, on whatever node. Any thread.
 *
 * Nodes that were parted tell by their stamps which of two changes is the newer one, so what their clocks
 * differ by must not count: a node goes on from the fastest clock that it has met. */

#include <stdbool.h>
#include <stdint.h>

enum { HLC_SHIFT = 16 };
/* No clock comes to such a stamp; who names one would stop all others. */
#define HLC_STAMP_MAX ((uint64_t)1 << 62)

struct hlc {
    uint64_t last;                  /* atomic */
    int64_t lead_ms;                /* stamps of the node's own time; never falls, atomic */
    uint64_t step_from_ms, step_ms; /* see hlc_step_back(); atomic */
    bool has_met;                   /* another node, since the start; atomic */
};

/* A stamp that is greater than all before. own_ms: the node's own time. */
uint64_t hlc_now(struct hlc *h, uint64_t own_ms);
/* From here on stamps are greater than this one, which is below HLC_STAMP_MAX. */
void hlc_see(struct hlc *h, uint64_t stamp);
/* The node's own time goes back by ms, which other threads learn a little later: an own_ms of from_ms or more
 * is of such a thread. Call it again with zeros before the own time gets there. */
void hlc_step_back(struct hlc *h, uint64_t from_ms, uint64_t ms);
static inline bool hlc_is_stepping(const struct hlc *h)
{
    return __atomic_load_n(&h->step_ms, __ATOMIC_RELAXED) != 0;
}
/* Lets stamps go back with the own time. Only for a node that has told nobody a stamp. */
void hlc_forget(struct hlc *h);
/* By how much stamps are ahead of the node's own time. */
static inline int64_t hlc_lead_ms(const struct hlc *h)
{
    return __atomic_load_n(&h->lead_ms, __ATOMIC_RELAXED);
}
/* It is that much at least. */
void hlc_lead(struct hlc *h, int64_t ms);
/* hlc_see() of a stamp that another node has given a moment ago. */
void hlc_meet(struct hlc *h, uint64_t stamp, uint64_t own_ms);
/* Has that happened? Then no clock that is set here changes the time that stamps go by: what is newer than
 * what another node has would depend on whether that one has heard of it. */
bool hlc_has_met(const struct hlc *h);

static inline uint64_t hlc_ms(uint64_t stamp)
{
    return stamp >> HLC_SHIFT;
}

#endif
