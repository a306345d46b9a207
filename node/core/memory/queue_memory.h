/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MEMORY_QUEUE_MEMORY_H
#define COVEY_CORE_MEMORY_QUEUE_MEMORY_H

/* Shrinks the queues of sessions when memory is short. A persistent session's messages wait on disk only, and
 * are read back as there is room. A clean session has no disk, so it ends if its client is stuck. */

#include "node/core/memory/pressure.h"

/* Frees the stored messages among [from, to), as far as their size and the memory call for it.
 * Their slots stay in the window, and queue_fetch() fills them again. */
void queue_unload(struct session *s, uint64_t from, uint64_t to);
/* Whether the next message, which is not in memory, may be fetched. If not, a later tick pumps the session.
 */
bool queue_may_load(struct session *s);
/* Counts a chunk that is being read from the store. */
void queue_load_count(const struct session *s, struct bytes chunk);
/* As queue_may_load(), for a retained message of this size, which it counts too. */
bool queue_may_load_retained(struct session *s, uint32_t bytes);

void queue_memory_tick(struct shard *sh);

#endif
