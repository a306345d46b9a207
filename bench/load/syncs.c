/* SPDX-License-Identifier: Apache-2.0 */
#include "bench/load/syncs.h"

#include "bench/load/die.h"

#include <dirent.h>
#include <linux/perf_event.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int *counters;
static size_t counters_n;
static bool has_failed;

/* 0: the tracepoint cannot be read. */
static uint64_t tracepoint_id(const char *call)
{
    char path[128], line[32];
    snprintf(path, sizeof(path), "/sys/kernel/tracing/events/syscalls/sys_enter_%s/id", call);
    FILE *f = fopen(path, "r");
    if (!f)
        return 0;
    uint64_t id = fgets(line, sizeof(line), f) ? strtoull(line, NULL, 10) : 0;
    fclose(f);
    return id;
}

static void thread_watch(pid_t thread, uint64_t id)
{
    struct perf_event_attr attr = {.type = PERF_TYPE_TRACEPOINT, .size = sizeof(attr), .config = id};
    int fd = id ? (int)syscall(SYS_perf_event_open, &attr, thread, -1, -1, PERF_FLAG_FD_CLOEXEC) : -1;
    if (fd < 0) {
        has_failed = true;
        return;
    }
    counters = die_realloc(counters, (counters_n + 1) * sizeof(*counters));
    counters[counters_n++] = fd;
}

void syncs_watch(pid_t pid)
{
    const uint64_t ids[] = {tracepoint_id("fsync"), tracepoint_id("fdatasync")};
    const struct dirent *thread;
    char path[64];
    snprintf(path, sizeof(path), "/proc/%d/task", (int)pid);
    DIR *d = opendir(path);
    if (!d) {
        has_failed = true;
        return;
    }
    while ((thread = readdir(d)))
        for (size_t i = 0; i < sizeof(ids) / sizeof(ids[0]) && thread->d_name[0] != '.'; i++)
            thread_watch((pid_t)strtol(thread->d_name, NULL, 10), ids[i]);
    closedir(d);
}

bool syncs_get(uint64_t *count)
{
    *count = 0;
    for (size_t i = 0; i < counters_n; i++) {
        uint64_t n = 0;
        has_failed |= read(counters[i], &n, sizeof(n)) != (ssize_t)sizeof(n);
        *count += n;
    }
    return counters_n && !has_failed;
}
