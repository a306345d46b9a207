/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MEMORY_PRESSURE_H
#define COVEY_CORE_MEMORY_PRESSURE_H

/* Bounds the sum of what queues and buffers hold, without counting it (decision 135). Each of them may hold
 * only as much as the node has free. So the largest stop growing first, and the small ones go on. */

#include "node/core/publish_out.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"

static inline bool memory_has_reached(const struct shard *sh, enum memory_level level)
{
    return unlikely(sh->node->memory.level >= (int)level);
}

/* Raises the alarm memory_nearly_full for the next seconds. */
void memory_alarm_raise(const struct shard *sh);
/* Returns how many bytes one queue or buffer may hold now. The node must have a limit. */
uint64_t memory_share(const struct shard *sh);

/* Whether one queue or buffer may hold so many bytes in all. A refusal raises the alarm. */
static inline bool memory_admits(const struct shard *sh, uint64_t bytes)
{
    if (!memory_has_reached(sh, MEMORY_HALF) || bytes <= memory_share(sh))
        return true;
    memory_alarm_raise(sh);
    return false;
}

/* As memory_admits(), for a further message in flight. Only a persistent session keeps those. */
static inline bool memory_admits_inflight(const struct session *s, uint64_t bytes)
{
    return !session_is_persistent(s) || memory_admits(s->shard, s->q->inflight * bytes);
}

/* As memory_admits(), for a payload that stays in a connection's output until the client has read it. The
 * sessions of a partition have the budget of payload_budget.h instead. */
static inline bool memory_admits_output(const struct session *s, uint32_t payload_n)
{
    return likely(payload_n <= OUT_FLOOR) || s->partition || memory_admits(s->shard, payload_n);
}

/* As memory_admits(), for a CONNECT of this size with its will. */
bool memory_admits_connect(const struct shard *sh, uint32_t bytes);

#endif
