/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_DATE_H
#define COVEY_CORE_HISTORY_DATE_H

/* The date of a recorded message: what the wall clock said then. Nothing converts it later.
 *
 * A position is the wall time in microseconds, so it usually gives the date. But positions rise when the
 * clock goes back. The date is then in the message's origin, which a history does not need otherwise:
 *
 *     bits 01 | 18 bits run | 44 bits time
 *
 * No other origin begins with these bits. Release 0.4.0 writes no date, and ignores one. */

#include <stdint.h>

enum { DATE_TIME_BITS = 44, DATE_RUN_MAX = (1 << 18) - 1, HISTORY_POSITIONS_A_MS = 1000 };

struct history_date {
    uint64_t time_ms; /* since 1970; never later than the position says */
    uint32_t run;     /* the same for consecutive messages whose times do not fall, which can be bisected */
};

static inline uint64_t history_date_origin(struct history_date d)
{
    return 1ull << 62 | (uint64_t)d.run << DATE_TIME_BITS | d.time_ms % (1ull << DATE_TIME_BITS);
}

static inline struct history_date history_date_of(uint64_t position, uint64_t origin)
{
    if (origin >> 62 != 1)
        return (struct history_date){position / HISTORY_POSITIONS_A_MS, 0};
    return (struct history_date){origin % (1ull << DATE_TIME_BITS), origin >> DATE_TIME_BITS & DATE_RUN_MAX};
}

/* The date of the message after `last`. Messages of 0.4.0 have run 0 wherever they are, so the numbers after
 * that run begin at an arbitrary one, which earlier runs are unlikely to have. */
static inline struct history_date history_date_next(struct history_date last, uint64_t time_ms)
{
    const uint32_t next_run = (uint32_t)((last.run ? last.run : last.time_ms) % DATE_RUN_MAX) + 1;
    return (struct history_date){time_ms, time_ms < last.time_ms ? next_run : last.run};
}

#endif
