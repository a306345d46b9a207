/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_QUEUE_PEEK_H
#define COVEY_CORE_SESSION_QUEUE_PEEK_H

/* Reads a session's queue for an operator, also the part that is only on disk. It changes nothing. */

struct session;
struct slot;

/* Returns false to end the walk. The slot has a message, and is valid during the call. */
typedef bool queue_peek_fn(void *ctx, const struct slot *slot);

/* Calls fn for the messages that the client has not acknowledged, oldest first. */
void queue_peek(const struct session *s, queue_peek_fn *fn, void *ctx);

#endif
