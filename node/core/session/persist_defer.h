/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PERSIST_DEFER_H
#define COVEY_CORE_PERSIST_DEFER_H

/* Changes that nobody waits for start no commit of their own until node_conf.flush_interval_ms has passed.
 * They go with any earlier commit. A crash loses them, and a stop stores them.
 *
 * Deferred operations leave the shard at once (shard_take_deferred()), and wait in front of the store. So the
 * changes of one topic by different shards keep their order. The shard's next batch, even an empty one, is
 * committed behind them. */

#include <stdint.h>

struct session;
struct shard;

/* The whole flush interval, or two seconds at most. */
enum defer_time { DEFER_LONG, DEFER_SHORT };

/* False while the store fails or the shard stops, and when the flush interval is 0. */
bool persist_may_defer(const struct shard *sh);
/* Defers the operations that were added since the shard's batch had `ops_before` of them. */
void persist_defer_ops(struct shard *sh, uint32_t ops_before, enum defer_time time);
/* The client of a persistent session has acknowledged message `seq`, which has left the queue. Defers the
 * deletion of a stored message. A session whose messages were never stored needs no commit any more. */
void persist_acked(struct session *s, uint64_t seq);
bool persist_flush_is_due(const struct shard *sh);

#endif
