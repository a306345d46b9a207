/* SPDX-License-Identifier: Apache-2.0 */
#include "node/kit/memory_budget.h"

enum { BUDGET_STATED_MIB = 2048 };

static _Atomic uint64_t process_mib, worker_mib; /* 0: no limit */

void memory_budgets_scale(uint64_t limit_bytes, uint32_t workers_n)
{
    process_mib = limit_bytes >> 20;
    worker_mib = (process_mib + workers_n - 1) / workers_n;
}

static uint64_t budget_scaled(uint32_t bytes, uint64_t mib)
{
    return mib && mib < BUDGET_STATED_MIB ? bytes * mib / BUDGET_STATED_MIB : bytes;
}

uint64_t memory_budget(uint32_t bytes)
{
    return budget_scaled(bytes, process_mib);
}

uint64_t memory_budget_of_worker(uint32_t bytes)
{
    return budget_scaled(bytes, worker_mib);
}
