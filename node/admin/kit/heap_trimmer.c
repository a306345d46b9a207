/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/heap_trimmer.h"

#include "node/admin/kit/heap.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <stdlib.h>

enum {
    INTERVAL_S_MIN = 10,
    INTERVAL_S_PER_CPU_MS = 1, /* trimming takes at most a thousandth of a core */
};

struct heap_trimmer {
    struct event *timer;
};

static void schedule(struct heap_trimmer *t, uint64_t last_cpu_ms)
{
    const uint64_t seconds = last_cpu_ms * INTERVAL_S_PER_CPU_MS;
    const struct timeval in = {.tv_sec = seconds > INTERVAL_S_MIN ? (time_t)seconds : INTERVAL_S_MIN};
    CHECK(event_add(t->timer, &in) == 0);
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    const uint64_t started_ms = clock_ms(CLOCK_THREAD_CPUTIME_ID);
    heap_trim();
    schedule(arg, clock_ms(CLOCK_THREAD_CPUTIME_ID) - started_ms);
}

struct heap_trimmer *heap_trimmer_new(struct event_base *base)
{
    struct heap_trimmer *t = mem_zalloc(sizeof *t);
    t->timer = evtimer_new(base, on_timer, t);
    CHECK(t->timer);
    heap_limit_reserve();
    schedule(t, 0);
    return t;
}

void heap_trimmer_free(struct heap_trimmer *t)
{
    if (!t)
        return;
    event_free(t->timer);
    free(t);
}
