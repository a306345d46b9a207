/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_SUSPICION_H
#define COVEY_RULES_CONNECTORS_SUSPICION_H

/* The verdict on a message that a server does not accept, for actions (poison.h) and bridges. The message is
 * poison if it fails again although the server has accepted another message since its previous failure.
 *
 * The caller orders the attempts by positions, which are numbers that grow. `accepted_at` is the position of
 * the latest attempt that the server has accepted. */

#include <stdbool.h>
#include <stdint.h>

/* Server errors of a message, about a minute of backoff, before the next one can make it poison. A failing
 * server may accept some messages, so one error proves nothing. */
enum { POISON_SERVER_ERRORS = 8 };

enum failure_kind { FAILURE_REFUSAL, FAILURE_SERVER_ERROR };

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
 * accepted a later one. */
static inline bool suspicion_is_on_last_chance(const struct suspicion *s)
{
    return s->count >= (s->kind == FAILURE_SERVER_ERROR ? POISON_SERVER_ERRORS : 1);
}

/* Returns true if the message should be retried at once, because the next failure makes it poison. */
static inline bool suspicion_awaits_verdict(const struct suspicion *s, uint64_t accepted_at)
{
    return suspicion_is_on_last_chance(s) && accepted_at > s->at;
}

/* Records a failure at position `at`, and returns true if the message is poison. A refusal counts only after
 * a refusal, and a server error only after server errors. */
static inline bool suspicion_add(struct suspicion *s, enum failure_kind kind, uint64_t at,
                                 uint64_t accepted_at)
{
    const bool is_same_kind = kind == s->kind;
    const bool is_poison = is_same_kind && suspicion_awaits_verdict(s, accepted_at);
    *s = (struct suspicion){.at = at, .count = is_same_kind ? s->count + 1 : 1, .kind = kind};
    return is_poison;
}

#endif
