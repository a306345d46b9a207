/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_ROUTE_ACK_H
#define COVEY_CORE_PARTITION_ROUTE_ACK_H

/* A node acknowledges a leader's announcement behind the retained changes that its shards have matched
 * without the announced routes. A new subscriber reads the leader's store after that acknowledgement, and
 * gets no live message of these changes. */

#include "node/core/partition/message.h"

/* The routes of the announcement in m must be in the node's table. */
void route_ack_send(struct shard *sh, const struct shard_message *m,
                    const struct message_routes *announcement);

#endif
