/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_RETAINED_DEFER_H
#define COVEY_CORE_RETAINED_DEFER_H

/* Which changes of retained messages are deferred (persist_defer.h): messages with QoS 0, and on a single
 * node messages that the store has already. Deletions are never deferred: they make room on a full disk. */

#include "proto/mqtt/packet.h"

struct retained_fence;
struct shard;

/* Call when the operations for message m are in the shard's batch, which had `ops_before` until then, and
 * before retained_given_add(). True: the operations are deferred, and no
 * acknowledgement has to wait for them. */
bool retained_defer(struct shard *sh, struct bytes key, const struct message_in *m, uint32_t ops_before);
/* Call before retained_given_add() for each change that is not deferred. */
void retained_note_change(struct shard *sh, struct bytes key);
/* Returns the other shards, a bit each, that may have changed the topic's message since the fence was set. */
uint64_t retained_shards_changing(const struct shard *sh, struct bytes topic,
                                  const struct retained_fence *since);
/* Returns the other shards that have changes on their way to the store. The rest have posted the mail of all
 * changes that they have matched with earlier routes than the present ones. */
uint64_t retained_shards_storing(const struct shard *sh);

#endif
