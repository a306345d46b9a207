/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_GATHER_H
#define COVEY_IO_GATHER_H

/* Decides when a busy worker pauses between two turns, so that one wake-up and one send serve several
 * messages. Network cards do the same with interrupts. No I/O and no clock: the worker passes the time.
 *
 *     off --- the waits between turns are shorter than the interval ---> on: a pause after each short turn
 *      ^                                                                  |
 *      +--- fewer packets arrive than without pauses, or a second is over +
 *
 * Fewer packets mean that clients wait for an answer before they send again. Pauses only slow such clients
 * down, so the next attempt is put off, for longer each time. */

#include <stdint.h>

/* A moment, and how many packets and mails had arrived by then. */
struct gather_mark {
    uint64_t us;
    uint64_t arrivals;
};

struct gather {
    uint32_t interval_us; /* 0: never pause */
    bool is_on;
    uint32_t turns;            /* in the window, while off */
    uint64_t busy_us;          /* of these turns together */
    uint64_t turn_us;          /* when this turn began; the worker sets it */
    struct gather_mark window; /* start of the current measurement */
    struct gather_mark began;  /* of the pauses */
    double unpaused_rate;      /* arrivals a microsecond before the pauses began */
    uint64_t retry_us;         /* no pauses before */
    uint32_t backoff_us;
};

/* Call after each turn. Returns how long to pause before the next one, in microseconds. */
uint32_t gather_pause_us(struct gather *g, struct gather_mark now);

#endif
