/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_MEMORY_BUDGET_H
#define COVEY_KIT_MEMORY_BUDGET_H

/* Scales the budgets of buffers and caches to the memory of the process. A budget is stated for 2 GiB, and is
 * smaller in proportion with less memory. Any thread may call these functions. */

#include <stdint.h>

/* Before this call, and with a limit of 0, budgets are as stated. */
void memory_budgets_scale(uint64_t limit_bytes, uint32_t workers_n);
/* For a budget that the node has once. */
uint64_t memory_budget(uint32_t bytes);
/* For a budget that each worker has. It is stated for 2 GiB a worker. */
uint64_t memory_budget_of_worker(uint32_t bytes);

#endif
