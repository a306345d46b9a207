/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CGROUP_H
#define COVEY_APP_CGROUP_H

/* The lowest limits of this process's control group and of its ancestors, with cgroup v1 or v2. 0 means no
 * limit. `root` is put before /proc and /sys, and is "" outside tests. */

#include <stdint.h>

uint64_t cgroup_memory_bytes(const char *root);
uint64_t cgroup_cpus(const char *root); /* rounded up */

static inline uint64_t lower_limit(uint64_t a, uint64_t b)
{
    return a && (!b || a < b) ? a : b;
}

#endif
