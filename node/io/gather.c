/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/gather.h"

enum {
    WINDOW_TURNS = 256,    /* measured without pauses */
    WINDOW_INTERVALS = 32, /* measured with pauses */
    ON_US_MAX = 1000000,   /* then the rate without pauses is measured again */
    BACKOFF_US_MIN = 8000,
    BACKOFF_US_MAX = 1000000,
};

/* A pause costs a timer and a wake-up, so it has to replace more than one turn. */
static const double turns_per_interval_min = 1.5;
/* Shares of the rate without pauses. One window has few packets, and varies more than all windows together.
 */
static const double share_min = 0.8, window_share_min = 0.5;

static double rate_between(struct gather_mark from, struct gather_mark to)
{
    return (double)(to.arrivals - from.arrivals) / (double)(to.us - from.us + 1);
}

static void window_end_unpaused(struct gather *g, struct gather_mark now)
{
    const double intervals = (double)(now.us - g->window.us) / g->interval_us;
    g->unpaused_rate = rate_between(g->window, now);
    g->is_on = now.us >= g->retry_us && g->turns >= turns_per_interval_min * intervals &&
               now.arrivals - g->window.arrivals >= g->turns / 2;
    g->window = g->began = now;
    g->turn_us = now.us;
    g->turns = 0;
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
    if (!g->interval_us)
        return 0;
    if (!g->is_on && ++g->turns == WINDOW_TURNS)
        window_end_unpaused(g, now);
    else if (g->is_on && now.us - g->window.us >= (uint64_t)WINDOW_INTERVALS * g->interval_us)
        window_end_paused(g, now);
    const uint64_t next_us = g->turn_us + g->interval_us;
    return g->is_on && next_us > now.us ? (uint32_t)(next_us - now.us) : 0;
}
