/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RETRY_THROTTLE_H
#define COVEY_RETRY_THROTTLE_H

/* How fast a bridge or an action may send to a server that has a rate limit (decision 76).
 *
 * A message that is in flight behind a throttled one can overtake it. So each sign of a limit shrinks the
 * window to one message. A server that refuses a message for its quota gets a pause. A server that ignores
 * messages, or ends the connection, gets a lower rate: finding its limit again costs a connection.
 *
 * After each THROTTLE_STEP_MS without such a sign, the rate or the window grows, whichever has held the
 * sender back. The throttle ends when no message had to wait for a whole step.
 *
 * Initialize the struct with zeros and set `rate_max`. Times are monotonic. */

#include <stdint.h>

enum { THROTTLE_STEP_MS = 20000, THROTTLE_PAUSE_MS_MIN = 100, THROTTLE_PAUSE_MS_MAX = 30000 };

struct throttle {
    uint32_t rate_max; /* messages a second, from the configuration; 0: no limit */
    uint32_t rate;     /* messages a second, learned from the server; 0: no limit */
    uint32_t window;   /* most unacknowledged messages; 0: the server has shown no limit */
    uint64_t turn_us;  /* when the next message is due at the rate */
    uint64_t paused_until_ms;
    uint64_t refused_since_ms; /* the first quota refusal since the last accepted message, or 0 */
    uint64_t second_ms;        /* the start of the second in which the server last accepted a message */
    uint32_t second_accepted, previous_second_accepted;
    uint64_t step_ms; /* the start of the present step */
    uint32_t step_accepted;
    uint32_t raises; /* of the rate, since the last sign of a limit */
    bool had_backlog;
};

static inline bool throttle_is_on(const struct throttle *t)
{
    return t->window || t->rate_max;
}

/* Returns how long the next message has to wait for a pause or for the rate. The caller applies `window`. */
uint64_t throttle_wait_ms(const struct throttle *t, uint64_t now_ms);
void throttle_on_sent(struct throttle *t, uint64_t now_ms);
void throttle_on_accepted(struct throttle *t, uint64_t now_ms);
/* The server has refused a message for its quota. Returns for how long it has accepted none since it first
 * did so. The pause grows with that time. */
uint64_t throttle_on_quota(struct throttle *t, uint64_t now_ms);
/* The server has ignored a message, or ended the connection for its quota. Without effect if the server has
 * accepted nothing since the previous call: the rate was not the cause then. */
void throttle_on_overrun(struct throttle *t, uint64_t now_ms);
/* Call it regularly while connected. `waiting` is the number of messages that are not yet accepted. */
void throttle_tick(struct throttle *t, uint32_t waiting, uint64_t now_ms);

#endif
