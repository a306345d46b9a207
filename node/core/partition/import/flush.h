/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_FLUSH_H
#define COVEY_CORE_PARTITION_FLUSH_H

/* A local session may go only when no message is on its way to it alone. So its node asks each node for a
 * flush. A node that does not have the partition's routes yet does not answer, and is asked again. Otherwise
 * each of its shards answers behind all that it has sent to the asking node. */

#include "node/core/partition/message.h"

void flush_on_ask(struct shard *sh, const struct shard_message *m);
/* Sends the answers that are due. */
void flushes_tick(struct shard *sh);
/* Drops what is to be answered over a link; LINKS: over any. */
void flushes_drop(struct shard *sh, uint32_t peer);

#endif
