/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BASE_CLOCK_H
#define COVEY_BASE_CLOCK_H

/* Readings of the system's clocks. Cores are told the time; those who tell it, and threads that have no loop
 * with a time of its own, read it here. */

#include <stdint.h>
#include <time.h>

static inline uint64_t clock_ns(clockid_t id)
{
    struct timespec t;
    return clock_gettime(id, &t) == 0 ? (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec : 0;
}

static inline uint64_t clock_us(clockid_t id)
{
    return clock_ns(id) / 1000;
}

static inline uint64_t clock_ms(clockid_t id)
{
    return clock_ns(id) / 1000000;
}

/* Of the monotonic clock: for intervals. */
static inline uint64_t mono_ms(void)
{
    return clock_ms(CLOCK_MONOTONIC);
}

/* All are atomic. The date's base is the cluster's time at the monotonic clock's zero; 0: there is none. */
extern uint64_t own_back_ms, date_base_ms, date_tolerance_ms;

/* The date, in milliseconds since 1970: to be shown, stored or told to another machine. It is the machine's
 * clock, or the cluster's time while that clock is far from it. */
static inline uint64_t wall_ms(void)
{
    const uint64_t machine_ms = clock_ms(CLOCK_REALTIME);
    const uint64_t base_ms = __atomic_load_n(&date_base_ms, __ATOMIC_ACQUIRE);
    if (!base_ms)
        return machine_ms;
    const uint64_t date_ms = base_ms + mono_ms();
    const uint64_t apart_ms = date_ms > machine_ms ? date_ms - machine_ms : machine_ms - date_ms;
    return apart_ms < __atomic_load_n(&date_tolerance_ms, __ATOMIC_RELAXED) ? machine_ms : date_ms;
}
/* From here on the cluster's time is so far ahead of own_ms_at(), and replaces a clock that is off by
 * tolerance_ms. */
void wall_ms_follow(int64_t ahead_ms, uint64_t tolerance_ms);

/* The node's own time, which nobody sets while it runs (node/core/clock/own_time.h): what it is now, before
 * there are threads; then what it is at a moment of the monotonic clock. Of a program that does not begin it,
 * wall_ms(). */
extern uint64_t own_base_ms;
static inline void own_ms_begin(uint64_t now_ms)
{
    own_base_ms = now_ms - mono_ms();
    __atomic_store_n(&own_back_ms, 0, __ATOMIC_RELAXED);
    __atomic_store_n(&date_base_ms, 0, __ATOMIC_RELAXED);
}
static inline uint64_t own_ms_at(uint64_t mono)
{
    return own_base_ms ? own_base_ms + mono : wall_ms();
}

/* The own time has gone back by so much since it began. The cores subtract that from own_ms_at() themselves,
 * and own_now_ms() does so for all others. */
void own_ms_back_set(uint64_t back_ms);
static inline uint64_t own_now_ms(void)
{
    return own_ms_at(mono_ms()) - __atomic_load_n(&own_back_ms, __ATOMIC_RELAXED);
}

/* The monotonic time in ms milliseconds, for pthread_cond_clockwait(): a wait that the wall clock cannot
 * lengthen when somebody sets it. */
static inline struct timespec mono_in_ms(uint64_t ms)
{
    uint64_t ns = clock_ns(CLOCK_MONOTONIC) + ms * 1000000;
    return (struct timespec){.tv_sec = (time_t)(ns / 1000000000), .tv_nsec = (long)(ns % 1000000000)};
}

#endif
