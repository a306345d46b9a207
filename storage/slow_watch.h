/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_SLOW_WATCH_H
#define COVEY_STORAGE_SLOW_WATCH_H

/* Tells from a store's writes whether its disk is slow, by the limits of commit_delay.h. One thread reports
 * the writes, and any thread may ask. All zero is the initial state. */

#include "storage/commit_delay.h"

#include <stdatomic.h>

enum { SLOW_WATCH_KEEP_MS = 10000 }; /* the disk counts as slow for so long after its last slow write */

struct slow_watch {
    _Atomic uint64_t due_ms;  /* when the write under way should end by its size; 0: none is under way */
    _Atomic uint64_t flushed; /* store_flushes.ended when it began */
    _Atomic uint64_t slow_until_ms;
    uint32_t slow_writes; /* in a row */
};

static inline void slow_watch_begin(struct slow_watch *w, uint64_t now_ms, uint64_t bytes, uint64_t flushed)
{
    atomic_store_explicit(&w->flushed, flushed, memory_order_relaxed);
    atomic_store_explicit(&w->due_ms, now_ms + bytes / COMMIT_BYTES_A_MS, memory_order_release);
}

/* The delay of the write under way. `flushed` is store_flushes.begun, here and below. */
static inline uint64_t slow_watch_delay_ms(const struct slow_watch *w, uint64_t now_ms, uint64_t flushed)
{
    const uint64_t due_ms = atomic_load(&w->due_ms);
    return due_ms && now_ms > due_ms ? commit_delay_ms(now_ms - due_ms, flushed - atomic_load(&w->flushed))
                                     : 0;
}

static inline void slow_watch_end(struct slow_watch *w, uint64_t now_ms, uint64_t flushed)
{
    w->slow_writes = slow_watch_delay_ms(w, now_ms, flushed) >= COMMIT_SLOW_MS ? w->slow_writes + 1 : 0;
    if (w->slow_writes >= COMMITS_SLOW)
        atomic_store(&w->slow_until_ms, now_ms + SLOW_WATCH_KEEP_MS);
    atomic_store_explicit(&w->due_ms, 0, memory_order_relaxed);
}

static inline bool slow_watch_is_slow(const struct slow_watch *w, uint64_t now_ms, uint64_t flushed)
{
    return now_ms < atomic_load(&w->slow_until_ms) ||
           slow_watch_delay_ms(w, now_ms, flushed) >= COMMIT_STUCK_MS;
}

#endif
