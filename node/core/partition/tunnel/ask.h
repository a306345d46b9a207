/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_TUNNEL_ASK_H
#define COVEY_CORE_PARTITION_TUNNEL_ASK_H

/* Before an edge opens a tunnel, it asks the leader for the session's last connection.
 *
 * A client may send DISCONNECT to one node and connect to another at once. So if the session has a
 * connection, the leader first has its edge pass on what the client has sent so far: MESSAGE_SYNC, and
 * MESSAGE_SYNCED behind those packets. The answer waits for that, but only for a moment. */

#include "node/core/partition/message.h"

/* MESSAGE_ASK. */
void asks_on_message(struct shard *sh, const struct shard_message *m);

/* Answers those that need not wait any longer. */
void asks_answer(struct partition *p);
void asks_drop(struct partition *p);

/* MESSAGE_SYNC, at the edge. */
void asks_on_sync(struct shard *sh, const struct shard_message *m);

#endif
