/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/gather.h"

enum {
    WINDOW_TURNS = 256,     /* measured without pauses */
    WINDOW_INTERVALS = 32,  /* measured with pauses */
    TURN_INTERVALS_MAX = 2, /* during a longer turn, enough has gathered without a pause */
    ON_US_MAX = 1000000,    /* then the rate without pauses is measured again */
    BACKOFF_US_MIN = 8000,
    BACKOFF_US_MAX = 1000000,
};

/* A pause costs a timer and a wake-up, so it has to replace more than one wait for sockets. */
static const double waits_per_interval_min = 1.5;
/* Shares of the rate without pauses. One window has few packets, and varies more than all windows together.
 */
static const double share_min = 0.9, window_share_min = 0.5;

static double rate_between(struct gather_mark from, struct gather_mark to)
{
    return (double)(to.arrivals - from.arrivals) / (double)(to.us - from.us + 1);
}

static void window_end_unpaused(struct gather *g, struct gather_mark now)
{
    const double waited_intervals = (double)(now.us - g->window.us - g->busy_us) / g->interval_us;
    g->unpaused_rate = rate_between(g->window, now);
    g->is_on = now.us >= g->retry_us && g->turns >= waits_per_interval_min * waited_intervals &&
               now.arrivals - g->window.arrivals >= g->turns / 2;
    g->window = g->began = now;
    g->busy_us = g->turns = 0;
}

static void window_end_paused(struct gather *g, struct gather_mark now)
{
    if (rate_between(g->began, now) < share_min * g->unpaused_rate ||
        rate_between(g->window, now) < window_share_min * g->unpaused_rate) {
        g->backoff_us = g->backoff_us < BACKOFF_US_MIN ? BACKOFF_US_MIN : 2 * g->backoff_us;
        if (g->backoff_us > BACKOFF_US_MAX)
            g->backoff_us = BACKOFF_US_MAX;
        g->retry_us = now.us + g->backoff_us;
        g->is_on = false;
    } else {
        g->backoff_us -= g->backoff_us / 4;
        g->is_on = now.us - g->began.us < ON_US_MAX;
    }
    g->window = now;
}

uint32_t gather_pause_us(struct gather *g, struct gather_mark now)
{
    const uint64_t turn_us = now.us - g->turn_us;

    if (!g->interval_us)
        return 0;
    if (!g->is_on) {
        g->busy_us += turn_us;
        if (++g->turns == WINDOW_TURNS)
            window_end_unpaused(g, now);
    } else if (now.us - g->window.us >= (uint64_t)WINDOW_INTERVALS * g->interval_us) {
        window_end_paused(g, now);
    }
    return g->is_on && turn_us <= (uint64_t)TURN_INTERVALS_MAX * g->interval_us ? g->interval_us : 0;
}
