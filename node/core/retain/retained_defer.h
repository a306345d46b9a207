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
/* Returns false if no other shard has changed the topic's message since the fence was set. */
bool retained_may_have_changed(const struct shard *sh, struct bytes topic,
                               const struct retained_fence *since);

#endif
