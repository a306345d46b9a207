/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BASE_COUNTER_H
#define COVEY_BASE_COUNTER_H

/* Counters that only one thread changes, and that any thread may read. They need no locked instruction. */

#include <stdatomic.h>
#include <stdint.h>

static inline void counter_add(_Atomic uint64_t *counter, uint64_t n)
{
    atomic_store_explicit(counter, atomic_load_explicit(counter, memory_order_relaxed) + n,
                          memory_order_relaxed);
}

static inline void counter_sub(_Atomic uint64_t *counter, uint64_t n)
{
    counter_add(counter, -n);
}

/* For a counter in a struct that also holds sums or copies. Other threads read it with __atomic_load_n(). */
static inline void plain_counter_add(uint64_t *counter, uint64_t n)
{
    __atomic_store_n(counter, __atomic_load_n(counter, __ATOMIC_RELAXED) + n, __ATOMIC_RELAXED);
}

#endif
