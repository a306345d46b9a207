/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/machine/cpus.h"

#include "node/app/machine/cgroup.h"

#include <sched.h>
#include <unistd.h>

uint64_t cpus_usable(void)
{
    cpu_set_t set;
    uint64_t n = 0, quota = cgroup_cpus("");
    long online = sysconf(_SC_NPROCESSORS_ONLN);
    if (sched_getaffinity(0, sizeof set, &set) == 0)
        n = (uint64_t)CPU_COUNT(&set);
    else if (online > 0)
        n = (uint64_t)online;
    if (quota && quota < n)
        n = quota;
    if (n == 0)
        n = 1;
    return n < CPUS_MAX ? n : CPUS_MAX;
}
