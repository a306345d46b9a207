/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_TRAFFIC_H
#define COVEY_KIT_TRAFFIC_H

/* The message rates of one connection, by a sliding window: the counts of the current period and of the one
 * before. Counting is one increment. The owner calls traffic_advance() once for a batch of messages. */

#include "proto/base/check.h"

#include <stdint.h>

enum traffic_direction { TRAFFIC_IN, TRAFFIC_OUT, TRAFFIC_DIRECTIONS };
enum { TRAFFIC_PERIOD_BITS = 12, TRAFFIC_PERIOD_MS = 1 << TRAFFIC_PERIOD_BITS, TRAFFIC_SPAN_MS_MIN = 1000 };

/* A zeroed struct has counted nothing. */
struct traffic {
    uint32_t current[TRAFFIC_DIRECTIONS];
    uint32_t previous[TRAFFIC_DIRECTIONS];
    uint32_t period; /* number of the current one */
};

static inline void traffic_advance(struct traffic *t, uint64_t now_ms)
{
    const uint32_t period = (uint32_t)(now_ms >> TRAFFIC_PERIOD_BITS);
    if (likely(period == t->period))
        return;
    for (int i = 0; i < TRAFFIC_DIRECTIONS; i++) {
        t->previous[i] = period == t->period + 1 ? t->current[i] : 0;
        t->current[i] = 0;
    }
    t->period = period;
}

/* Messages in ten seconds, at the rate of the last one to two periods. age_ms: of the connection. */
static inline uint32_t traffic_rate_tenths(struct traffic t, enum traffic_direction d, uint64_t now_ms,
                                           uint64_t age_ms)
{
    uint64_t span_ms = TRAFFIC_PERIOD_MS + now_ms % TRAFFIC_PERIOD_MS;
    if (age_ms < span_ms)
        span_ms = age_ms > TRAFFIC_SPAN_MS_MIN ? age_ms : TRAFFIC_SPAN_MS_MIN;
    traffic_advance(&t, now_ms);
    return (uint32_t)((((uint64_t)t.previous[d] + t.current[d]) * 10000 + span_ms / 2) / span_ms);
}

#endif
