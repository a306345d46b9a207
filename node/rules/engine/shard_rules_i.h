/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ENGINE_SHARD_RULES_I_H
#define COVEY_RULES_ENGINE_SHARD_RULES_I_H

/* Internal to the files that connect the engine to a shard: shard_rules.c (messages), shard_events.c
 * (events), source_message.c (sources) and shard_effects.c (carrying out effects). */

#include "node/rules/engine/shard_rules.h"
#include "node/core/points.h"
#include "node/rules/engine/engine.h"

struct conn;
struct session;

/* Returns the shard's engine, or NULL if rules_set() was never called. */
static inline struct engine *rules_engine(const struct shard *sh)
{
    return points_state(sh, FEATURE_RULES);
}

/* Queues a request that a lost node has left, if a rule here has its action and the queue has room. */
enum answer rules_on_request(struct shard *sh, struct told_request *t);
/* Carries out an effect and counts the outcome. `trigger` is the message that caused the effect; its
 * publisher's acknowledgement waits for the effect. */
void rules_effect_run(struct shard *sh, struct publication *trigger, const struct effect *f);

/* Call before emitting an event to the engine. The event's effects are carried out at the end of the
 * worker's turn, or earlier with the next message that matches a rule. */
void rules_open(struct shard *sh);
/* Registers for exactly the events in the bit set `events` (shard_events.c). */
void rules_listen(struct shard *sh, uint32_t events);
/* Marks the queued effects from `first` on, which may be NULL, for node/core/roam/missed_will.h. */
void rules_effects_mark(struct engine *e, struct effect *first, struct bytes gone_client);
/* Carries out all queued effects and calls engine_end(). `trigger` is the message that waits for them, or
 * NULL. */
void rules_run(struct shard *sh, struct publication *trigger);
/* Read the user properties that the MQTT connector adds against loops; any client could forge them.
 * rules_hops_before() returns the hop count in "covey-hops", or 0. rules_has_sent() returns whether
 * "covey-from" names this node or a live peer. */
uint32_t rules_hops_before(struct bytes props);
bool rules_has_sent(const struct shard *sh, struct bytes props);
struct event_client rules_client(const struct session *s, const struct conn *c);

#endif
