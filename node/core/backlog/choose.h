/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_CHOOSE_H
#define COVEY_CORE_BACKLOG_CHOOSE_H

/* Which consumer of a backlog gets a job, by mqtt.shared_subscription_strategy. */

#include "node/core/backlog/state.h"

struct slot;

bool consumer_has_room(const struct consumer *c);
/* A consumer with room; NULL: there is none. A hash may name one without room, for which the job then waits.
 * A job that has had attempts goes to one that answers, if that has room: so it is not passed among those
 * that hang. */
struct consumer *consumer_choose(struct group_backlog *b, const struct slot *job, uint32_t attempts);
/* Whether the strategy keeps jobs that belong together with one member. */
bool strategy_has_affinity(enum share_strategy strategy);

#endif
