/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/base/clock.h"

uint64_t own_base_ms, own_back_ms, date_base_ms, date_tolerance_ms;

void wall_ms_follow(int64_t ahead_ms, uint64_t tolerance_ms)
{
    const uint64_t base_ms = own_base_ms + (uint64_t)ahead_ms;
    if (!own_base_ms || base_ms == __atomic_load_n(&date_base_ms, __ATOMIC_RELAXED))
        return;
    __atomic_store_n(&date_tolerance_ms, tolerance_ms, __ATOMIC_RELAXED);
    __atomic_store_n(&date_base_ms, base_ms, __ATOMIC_RELEASE);
}

void own_ms_back_set(uint64_t back_ms)
{
    __atomic_store_n(&own_back_ms, back_ms, __ATOMIC_RELAXED);
}
