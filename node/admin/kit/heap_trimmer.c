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
    TICK_MS = 100,             /* a load that begins runs for so long with the reserve of a quiet node */
    LOW_MEMORY_SPEEDUP = 50,   /* near the limit, because freed memory counts as used until it is trimmed */
    TICKS_PER_S = 1000 / TICK_MS,
    BUSY_CPU_MS_PER_TICK = TICK_MS * 3 / 10,
};

struct heap_trimmer {
    struct event *timer;     /* every tick */
    uint64_t process_cpu_ms; /* at its last call */
    uint64_t ticks_to_trim;
    const struct memory_use *memory;
    bool is_busy;
};

static void reserve_adjust(struct heap_trimmer *t)
{
    const uint64_t cpu_ms = clock_ms(CLOCK_PROCESS_CPUTIME_ID);
    const bool is_busy = cpu_ms - t->process_cpu_ms >= BUSY_CPU_MS_PER_TICK;
    if (is_busy != t->is_busy)
        heap_limit_reserve(is_busy);
    t->is_busy = is_busy;
    t->process_cpu_ms = cpu_ms;
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct heap_trimmer *t = arg;
    (void)fd;
    (void)what;
    reserve_adjust(t);
    const uint64_t ticks = t->memory->level >= MEMORY_LOW ? LOW_MEMORY_SPEEDUP : 1;
    if (t->ticks_to_trim > ticks) {
        t->ticks_to_trim -= ticks;
        return;
    }
    const uint64_t started_ms = clock_ms(CLOCK_THREAD_CPUTIME_ID);
    heap_trim();
    const uint64_t seconds = (clock_ms(CLOCK_THREAD_CPUTIME_ID) - started_ms) * INTERVAL_S_PER_CPU_MS;
    t->ticks_to_trim = (seconds > INTERVAL_S_MIN ? seconds : INTERVAL_S_MIN) * TICKS_PER_S;
}

struct heap_trimmer *heap_trimmer_new(struct event_base *base, const struct memory_use *memory)
{
    struct heap_trimmer *t = mem_zalloc(sizeof *t);
    t->ticks_to_trim = (uint64_t)INTERVAL_S_MIN * TICKS_PER_S;
    t->memory = memory;
    t->timer = event_new(base, -1, EV_PERSIST, on_timer, t);
    CHECK(t->timer && event_add(t->timer, &(struct timeval){.tv_usec = TICK_MS * 1000L}) == 0);
    heap_limit_reserve(t->is_busy);
    return t;
}

void heap_trimmer_free(struct heap_trimmer *t)
{
    if (!t)
        return;
    event_free(t->timer);
    free(t);
}
