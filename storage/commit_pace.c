/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/commit_pace.h"

enum {
    RUN_MIN = 32,
    RUN_MAX = 1024,
    CREDIT_MAX = 32,
    CREDIT_FIRST = 4,
    MISS_COST = 2, /* so two of three delays have to pay */
};

uint64_t commit_pace_due_us(struct commit_pace *p, uint64_t now_us, uint32_t changes)
{
    if (p->due_us) {
        if (now_us < p->half_us)
            p->changes = changes;
        return p->due_us;
    }
    if (now_us >= p->last_us + 2 * (uint64_t)p->spacing_us)
        p->run = 0;
    if (!p->spacing_us || p->run < RUN_MIN + p->run_min)
        return now_us;
    const uint64_t due_us = (p->last_us / p->spacing_us + 1) * p->spacing_us;
    if (due_us <= now_us)
        return now_us;
    if (!p->credit)
        p->credit = CREDIT_FIRST;
    p->due_us = due_us;
    p->half_us = now_us + (due_us - now_us) / 2;
    p->changes = changes;
    return due_us;
}

void commit_pace_on_result(struct commit_pace *p, uint32_t changes)
{
    if (!p->was_delayed)
        return;
    if (changes != p->changes) {
        p->credit += p->credit < CREDIT_MAX;
        if (p->credit == CREDIT_MAX)
            p->run_min = 0;
        return;
    }
    p->credit = p->credit > MISS_COST ? p->credit - MISS_COST : 0;
    if (p->credit)
        return;
    p->run = 0;
    p->run_min = 2 * p->run_min + RUN_MIN < RUN_MAX ? 2 * p->run_min + RUN_MIN : RUN_MAX;
}

void commit_pace_on_commit(struct commit_pace *p, uint64_t at_us)
{
    p->run += p->run < UINT32_MAX;
    p->was_delayed = p->due_us && at_us >= p->due_us;
    p->due_us = 0;
    p->last_us = at_us;
}
