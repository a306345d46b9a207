/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_QUEUE_ALARMS_H
#define COVEY_CORE_QUEUE_ALARMS_H

/* The sessions of a shard whose queues need an operator. An alarm outlasts its session, and its shard's
 * leadership. Only the first QUEUE_ALARMS_MAX sessions of each kind are named. */

#include "node/core/queue/state.h"

struct node;
struct session;
struct shard;

/* Raises the alarm, or makes it last for so long from now. The kinds for drops count one message. */
void queue_alarm_raise(const struct session *s, enum queue_alarm_kind kind, enum queue_limit limit,
                       uint64_t duration_ms);
void queue_alarms_end(const struct session *s);

/* Whether queue_alarms_each() may find one. Any thread. */
bool queue_alarms_exist(const struct node *n, uint32_t shard);
void queue_alarms_each(struct shard *sh,
                       void (*fn)(void *ctx, enum queue_alarm_kind kind, const struct queue_alarm *alarm),
                       void *ctx);

#endif
