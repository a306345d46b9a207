/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RETRY_SUSPICION_H
#define COVEY_RETRY_SUSPICION_H

/* When actions and bridges retry a message that a server does not accept, and when they give it up. The
 * message is poison if it fails again although the server has accepted another message since its previous
 * failure. While the server accepts nothing, no message is poison.
 *
 * The caller orders the attempts by positions, which are numbers that grow. `accepted_at` is the position of
 * the latest attempt that the server has accepted. */

#include <stdint.h>

/* The failures of a message, other than refusals, before the next one can make it poison. A failing server
 * may accept some messages, so one error proves nothing. */
enum { POISON_SERVER_ERRORS = 8 };

enum failure_kind {
    FAILURE_REFUSAL,      /* the server blames the message */
    FAILURE_SERVER_ERROR, /* the server fails, stays silent or ends the connection, and gives no reason */
    FAILURE_QUOTA,        /* counts only if the server has accepted another message since the previous one */
};

/* The failures of one message. Initialize it with zeros. */
struct suspicion {
    uint64_t at;    /* the position of the last failure */
    uint32_t count; /* failures of this kind in a row */
    enum failure_kind kind;
};

static inline bool suspicion_is_refused(const struct suspicion *s)
{
    return s->count && s->kind == FAILURE_REFUSAL;
}

/* Returns true if the message has failed often enough to be poison, should it fail again after the server has
 * accepted a later one. From then on, a later message may overtake it as a canary. */
static inline bool suspicion_is_on_last_chance(const struct suspicion *s)
{
    return s->count >= (s->kind == FAILURE_REFUSAL ? 1 : POISON_SERVER_ERRORS);
}

/* Returns true if the message should be retried at once, because the next failure makes it poison. */
static inline bool suspicion_awaits_verdict(const struct suspicion *s, uint64_t accepted_at)
{
    return suspicion_is_on_last_chance(s) && accepted_at > s->at;
}

/* Records a failure at position `at`, and returns true if the message is poison. A failure counts only after
 * failures of its own kind. */
bool suspicion_add(struct suspicion *s, enum failure_kind kind, uint64_t at, uint64_t accepted_at);
/* Returns true if `s` proves nothing any longer, because the server has accepted a message that had failed in
 * the same way: the setup or the server was at fault. */
bool suspicion_is_void(const struct suspicion *s, const struct suspicion *of_accepted);

/* Returns the pause before the next attempt, after `retries` earlier pauses: from 500 ms up to 30 s. */
uint64_t retry_backoff_ms(uint32_t retries);

#endif
