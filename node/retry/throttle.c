/* SPDX-License-Identifier: Apache-2.0 */
#include "node/retry/throttle.h"

enum {
    BURST_US = 20000,    /* a sender that wakes late may catch up so much */
    FIRST_RATE_MIN = 10, /* one lost acknowledgement amid little traffic tells no rate */
    LEARNED_RATE_MAX = 1000000,
    THROTTLE_WINDOW_MAX = 1024,
};

static uint32_t rate_of(const struct throttle *t)
{
    return t->rate && (!t->rate_max || t->rate < t->rate_max) ? t->rate : t->rate_max;
}

static void step_begin(struct throttle *t, uint64_t now_ms)
{
    t->step_ms = now_ms;
    t->step_accepted = 0;
    t->had_backlog = false;
}

static void window_shrink(struct throttle *t, uint64_t now_ms)
{
    t->window = 1;
    t->raises = 0;
    step_begin(t, now_ms);
}

uint64_t throttle_wait_ms(const struct throttle *t, uint64_t now_ms)
{
    const uint64_t turn_ms = t->turn_us > BURST_US ? (t->turn_us - BURST_US + 999) / 1000 : 0;
    const uint64_t due_ms = turn_ms > t->paused_until_ms ? turn_ms : t->paused_until_ms;
    return due_ms > now_ms ? due_ms - now_ms : 0;
}

void throttle_on_sent(struct throttle *t, uint64_t now_ms)
{
    const uint32_t rate = rate_of(t);
    if (rate)
        t->turn_us = (t->turn_us > now_ms * 1000 ? t->turn_us : now_ms * 1000) + (1000000 + rate - 1) / rate;
}

void throttle_on_accepted(struct throttle *t, uint64_t now_ms)
{
    if (now_ms >= t->second_ms + 1000) {
        t->previous_second_accepted = now_ms < t->second_ms + 2000 ? t->second_accepted : 0;
        t->second_accepted = 0;
        t->second_ms = now_ms;
    }
    t->second_accepted++;
    t->step_accepted++;
    t->refused_since_ms = 0;
}

uint64_t throttle_on_quota(struct throttle *t, uint64_t now_ms)
{
    if (!t->refused_since_ms)
        t->refused_since_ms = now_ms;
    const uint64_t refused_ms = now_ms - t->refused_since_ms, pause_ms = refused_ms / 2;
    t->paused_until_ms = now_ms + (pause_ms < THROTTLE_PAUSE_MS_MIN   ? THROTTLE_PAUSE_MS_MIN
                                   : pause_ms > THROTTLE_PAUSE_MS_MAX ? THROTTLE_PAUSE_MS_MAX
                                                                      : pause_ms);
    window_shrink(t, now_ms);
    return refused_ms;
}

void throttle_on_overrun(struct throttle *t, uint64_t now_ms)
{
    const uint32_t seen =
        t->second_accepted > t->previous_second_accepted ? t->second_accepted : t->previous_second_accepted;
    if (!seen)
        return;
    if (t->rate)
        t->rate = t->raises ? (t->rate * 2 + 2) / 3 : (t->rate + 1) / 2;
    else
        t->rate = seen - seen / 4 > FIRST_RATE_MIN ? seen - seen / 4 : FIRST_RATE_MIN;
    t->second_accepted = t->previous_second_accepted = 0;
    window_shrink(t, now_ms);
}

/* The first raises are small, since the limit is near. Later ones double the rate. */
static void rate_raise(struct throttle *t)
{
    t->rate += (t->rate >> (t->raises < 4 ? 4 - t->raises : 0)) + 1;
    t->raises++;
}

void throttle_tick(struct throttle *t, uint32_t waiting, uint64_t now_ms)
{
    t->had_backlog |= waiting > 1;
    if (!t->window || now_ms < t->step_ms + THROTTLE_STEP_MS || t->refused_since_ms)
        return;
    const uint64_t reached_rate = t->step_accepted * 1000ull / (now_ms - t->step_ms);
    if (t->rate && reached_rate + 1 >= t->rate - t->rate / 8)
        rate_raise(t);
    else if (t->step_accepted)
        t->window *= 4;
    if (!t->had_backlog || t->window > THROTTLE_WINDOW_MAX || t->rate > LEARNED_RATE_MAX)
        t->window = t->rate = 0;
    step_begin(t, now_ms);
}
