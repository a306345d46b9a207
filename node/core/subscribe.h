/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SUBSCRIBE_H
#define COVEY_CORE_SUBSCRIBE_H

/* What becomes of a filter that a session subscribes to or unsubscribes from, whoever asks for it: its
 * client, the API, another node. */

#include "node/core/session/pending.h"
#include "node/core/session/session.h"

struct subscribe_item;

/* Parses a filter, and checks it against what the session's listener offers. */
enum reason filter_judge(const struct session *s, struct bytes text, struct topic_filter *f,
                         const char **why);

/* The session's subscriptions, including its readers of histories. */
uint32_t session_subscriptions_count(const struct session *s);

/* Both answer the code for SUBACK or UNSUBACK; *text (may be set) says why not. */
enum reason session_subscribe(struct session *s, struct subscribe_item *item, uint32_t id, uint8_t grantors,
                              const char **text);
enum reason session_unsubscribe(struct session *s, struct bytes filter, const char **text);
/* Holds the CONNACK back until the other nodes know this filter, which the session has got while it
 * connected. */
void subscription_hold_connack(struct conn *c, struct bytes filter);
/* Releases the caller's reference when the other nodes know the session's routes, as a SUBACK waits for. */
void session_await_routes(struct session *s, struct pending *p);
/* Ends a subscription of the session, for good. */
void subscription_end(struct session *s, struct subscription *sub);
/* The store failed: subscriptions that the SUBACK would have promised go, its codes become `code`. */
void suback_undo(struct session *s, struct suback *b, enum reason code);

#endif
