/* SPDX-License-Identifier: Apache-2.0 */
#include "node/kit/hlc.h"

#include "proto/base/check.h"

uint64_t hlc_now(struct hlc *h, uint64_t own_ms)
{
    uint64_t lead = (uint64_t)__atomic_load_n(&h->lead_ms, __ATOMIC_ACQUIRE);
    const uint64_t step_ms = __atomic_load_n(&h->step_ms, __ATOMIC_ACQUIRE);
    if (unlikely(step_ms) && own_ms >= __atomic_load_n(&h->step_from_ms, __ATOMIC_RELAXED))
        own_ms -= step_ms;
    uint64_t wall = (own_ms + lead) << HLC_SHIFT, next;
    uint64_t last = __atomic_load_n(&h->last, __ATOMIC_RELAXED);
    do
        next = wall > last ? wall : last + 1;
    while (!__atomic_compare_exchange_n(&h->last, &last, next, true, __ATOMIC_ACQ_REL, __ATOMIC_RELAXED));
    return next;
}

void hlc_step_back(struct hlc *h, uint64_t from_ms, uint64_t ms)
{
    if (ms)
        __atomic_store_n(&h->step_from_ms, from_ms, __ATOMIC_RELAXED);
    __atomic_store_n(&h->step_ms, ms, __ATOMIC_RELEASE);
}

void hlc_forget(struct hlc *h)
{
    __atomic_store_n(&h->last, 0, __ATOMIC_RELAXED);
}

void hlc_see(struct hlc *h, uint64_t stamp)
{
    CHECK(stamp < HLC_STAMP_MAX);
    uint64_t last = __atomic_load_n(&h->last, __ATOMIC_RELAXED);
    while (stamp > last &&
           !__atomic_compare_exchange_n(&h->last, &last, stamp, true, __ATOMIC_ACQ_REL, __ATOMIC_RELAXED))
        ;
}

void hlc_lead(struct hlc *h, int64_t ms)
{
    int64_t lead = hlc_lead_ms(h);
    while (ms > lead &&
           !__atomic_compare_exchange_n(&h->lead_ms, &lead, ms, true, __ATOMIC_ACQ_REL, __ATOMIC_RELAXED))
        ;
}

void hlc_meet(struct hlc *h, uint64_t stamp, uint64_t own_ms)
{
    hlc_see(h, stamp);
    hlc_lead(h, (int64_t)(hlc_ms(stamp) - own_ms));
    __atomic_store_n(&h->has_met, true, __ATOMIC_RELAXED);
}

bool hlc_has_met(const struct hlc *h)
{
    return __atomic_load_n(&h->has_met, __ATOMIC_RELAXED);
}
