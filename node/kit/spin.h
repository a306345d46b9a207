/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_SPIN_H
#define COVEY_KIT_SPIN_H

/* A lock for what takes some hundred instructions at most, and is seldom wanted by two. 0: free. */

#include <stdint.h>

/* Tells the processor that this thread waits for another one. */
#if defined(__x86_64__)
#define spin_pause() __builtin_ia32_pause()
#elif defined(__aarch64__)
#define spin_pause() __asm__ volatile("yield")
#else
#define spin_pause() ((void)0)
#endif

static inline void spin_lock(uint32_t *lock)
{
    while (__atomic_exchange_n(lock, 1, __ATOMIC_ACQUIRE)) {
        while (__atomic_load_n(lock, __ATOMIC_RELAXED))
            spin_pause();
    }
}
static inline void spin_unlock(uint32_t *lock)
{
    __atomic_store_n(lock, 0, __ATOMIC_RELEASE);
}

#endif
