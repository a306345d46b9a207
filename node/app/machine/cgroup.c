/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/machine/cgroup.h"

#include "node/file/file_line.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef uint64_t cgroup_limit_fn(const char *dir);

/* Returns the number in that column of a file. "max", -1 and a missing file give 0. */
static uint64_t cgroup_number(const char *dir, const char *name, unsigned column)
{
    char path[PATH_MAX], line[64], *next = line;
    long long number = 0;

    if (snprintf(path, sizeof path, "%s/%s", dir, name) >= (int)sizeof path ||
        !file_line(path, line, sizeof line))
        return 0;
    for (unsigned i = 0; i <= column; i++)
        number = strtoll(next, &next, 10);
    return number > 0 && number < LLONG_MAX / 2 ? (uint64_t)number : 0; /* v1 has nearly LLONG_MAX for none */
}

static uint64_t memory_of_group(const char *dir)
{
    return lower_limit(cgroup_number(dir, "memory.max", 0), cgroup_number(dir, "memory.limit_in_bytes", 0));
}

static uint64_t cpus_of_quota(uint64_t quota, uint64_t period)
{
    return period ? (quota + period - 1) / period : 0;
}

static uint64_t cpus_of_group(const char *dir)
{
    return lower_limit(
        cpus_of_quota(cgroup_number(dir, "cpu.max", 0), cgroup_number(dir, "cpu.max", 1)),
        cpus_of_quota(cgroup_number(dir, "cpu.cfs_quota_us", 0), cgroup_number(dir, "cpu.cfs_period_us", 0)));
}

/* `controller` is "" for v2. */
static uint64_t hierarchy_limit(const char *root, const char *controller, const char *group,
                                cgroup_limit_fn *limit_of)
{
    char dir[PATH_MAX];
    const int mount_n = snprintf(dir, sizeof dir, "%s/sys/fs/cgroup/%s", root, controller);

    if (mount_n < 0 || (size_t)mount_n + strlen(group) >= sizeof dir)
        return 0;
    /* A container may see its group's whole path, while only its own subtree is mounted. */
    for (; *group; group = strchrnul(group + 1, '/')) {
        memcpy(dir + mount_n, group, strlen(group) + 1);
        if (access(dir, F_OK) == 0)
            break;
    }
    uint64_t limit = limit_of(dir);
    for (char *slash; (slash = strrchr(dir + mount_n, '/'));) {
        *slash = 0;
        limit = lower_limit(limit, limit_of(dir));
    }
    return limit;
}

static uint64_t cgroup_limit(const char *root, const char *controller, cgroup_limit_fn *limit_of)
{
    char line[PATH_MAX];
    uint64_t limit = hierarchy_limit(root, "", "", limit_of);

    snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
    FILE *file = fopen(line, "re");
    if (!file)
        return limit;
    while (fgets(line, sizeof line, file)) { /* ID:CONTROLLER,CONTROLLER:GROUP */
        char *group = line;
        line[strcspn(line, "\n")] = 0;
        strsep(&group, ":");
        char *names = strsep(&group, ":");
        for (const char *name; group && (name = strsep(&names, ","));)
            if (!*name || strcmp(name, controller) == 0)
                limit = lower_limit(limit, hierarchy_limit(root, name, group, limit_of));
    }
    fclose(file);
    return limit;
}

uint64_t cgroup_memory_bytes(const char *root)
{
    return cgroup_limit(root, "memory", memory_of_group);
}

uint64_t cgroup_cpus(const char *root)
{
    return cgroup_limit(root, "cpu", cpus_of_group);
}
