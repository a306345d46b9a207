/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/machine/memory_limit.h"

#include "node/app/machine/cgroup.h"

#include <sys/resource.h>
#include <unistd.h>

uint64_t memory_usable(void)
{
    long pages = sysconf(_SC_PHYS_PAGES), page = sysconf(_SC_PAGESIZE);
    uint64_t all = pages > 0 && page > 0 ? (uint64_t)pages * (uint64_t)page : 0;
    struct rlimit data;
    if (getrlimit(RLIMIT_DATA, &data) == 0 && data.rlim_cur != RLIM_INFINITY)
        all = lower_limit(all, data.rlim_cur);
    return lower_limit(all, cgroup_memory_bytes(""));
}
