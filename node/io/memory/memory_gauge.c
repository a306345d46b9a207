/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/memory/memory_gauge.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

enum { GAUGE_INTERVAL_MS = 10 };
enum { STATM_RESIDENT = 1, STATM_FILES = 2, STATM_DATA = 5, STATM_COLUMNS = 6 };

struct statm {
    uint64_t anonymous_bytes, data_bytes;
};

static struct statm statm_read(int fd)
{
    char line[160] = "", *next = line;
    uint64_t v[STATM_COLUMNS];

    if (fd < 0 || pread(fd, line, sizeof line - 1, 0) <= 0)
        return (struct statm){0};
    for (unsigned i = 0; i < STATM_COLUMNS; i++)
        v[i] = strtoull(next, &next, 10) * (uint64_t)sysconf(_SC_PAGESIZE);
    return (struct statm){v[STATM_RESIDENT] > v[STATM_FILES] ? v[STATM_RESIDENT] - v[STATM_FILES] : 0,
                          v[STATM_DATA]};
}

void memory_gauge_init(struct memory_gauge *g, struct memory_use *use, uint64_t limit_bytes)
{
    *g = (struct memory_gauge){.statm_fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC), .use = use};
    use->limit_bytes = limit_bytes;
}

void memory_gauge_fini(struct memory_gauge *g)
{
    if (g->statm_fd >= 0)
        close(g->statm_fd);
}

void memory_gauge_calibrate(struct memory_gauge *g)
{
    const struct statm now = statm_read(g->statm_fd);
    struct rlimit data;

    if (getrlimit(RLIMIT_DATA, &data) != 0 || data.rlim_cur == RLIM_INFINITY ||
        data.rlim_cur <= now.data_bytes)
        return;
    const uint64_t reachable = data.rlim_cur - now.data_bytes + now.anonymous_bytes;
    if (reachable < g->use->limit_bytes)
        g->use->limit_bytes = reachable;
}

void memory_gauge_measure(struct memory_gauge *g)
{
    memory_use_set(g->use, statm_read(g->statm_fd).anonymous_bytes);
}

void memory_gauge_poll(struct memory_gauge *g, uint64_t now_ms)
{
    if (now_ms < g->due_ms)
        return;
    g->due_ms = now_ms + GAUGE_INTERVAL_MS;
    memory_gauge_measure(g);
}
