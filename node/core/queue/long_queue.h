/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_QUEUE_LONG_QUEUE_H
#define COVEY_CORE_QUEUE_LONG_QUEUE_H

/* Unless mqtt.max_mqueue_len is set, the queue of an active session may be longer than that (decision 119). A
 * session is active while its client is connected and takes its messages, and for 15 minutes afterwards.
 *
 * A queue counts as long when it has reached half of the default length, or of its bytes. Only then does its
 * shard watch the client's progress, and count the queue for the budget (budget.h).
 *
 * The 15 minutes begin anew when a session is loaded, because its client had nowhere to connect before. That
 * does not hold for a dormant session: one that was found inactive before, which its record says. */

#include "node/core/queue/state.h"
#include "node/core/settings.h"

#include <stddef.h>

struct session;
struct shard;

/* The length from which a queue counts as long; 0: none does. A length that is set has no warning. */
static inline uint32_t long_queue_len_min(const struct settings *set)
{
    return set->queue_len_max >> set->is_queue_len_soft;
}

/* The session must have a queue, here and below. l is from long_queue_watch(). */
bool long_queue_is_active(const struct session *s, const struct long_queue *l);
/* Whether the client, which is connected, has taken no message for half a minute. */
bool queue_is_stuck(const struct session *s);
/* The limit that keeps the queue from this size and this length, which is above the default one. watched is
 * from long_queue_watch(), or NULL. */
enum queue_limit long_queue_limit_at(const struct session *s, const struct long_queue *watched, uint64_t len,
                                     uint64_t bytes);
/* The length to show as the limit of a client's queue; 0: the queue is long, and may still grow. */
uint32_t long_queue_len_max(const struct session *s);

/* A message is about to join a long queue, or to be refused by it. The result is valid until another queue is
 * watched or forgotten. */
const struct long_queue *long_queue_watch(struct session *s);
/* Counts a message that is about to join a queue that is being watched. */
void long_queue_count_in(struct session *s, size_t message_bytes);
/* Counts a queue that has come from a store. The session may have none. */
void long_queue_on_loaded(struct session *s);
/* The session's queue is about to be freed. */
void long_queue_forget(struct session *s);

/* Other limits may make queues long that get no further message. The next ticks find them. */
void long_queues_on_settings(struct shard *sh, const struct settings *before);
/* Gives back what queues have used of the budget, and warns of those that fill up. */
void long_queues_tick(struct shard *sh);

#endif
