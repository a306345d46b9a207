/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_EDGE_CACHE_H
#define COVEY_CORE_PARTITION_EDGE_CACHE_H

/* The large payloads that leaders have transferred to a shard (transfer.h). Its connections share them. */

#include "node/core/partition/message.h"

enum { CACHE_CHECKS_A_TURN = 32 };

void edge_cache_on_piece(struct shard *sh, const struct shard_message *m);
void edge_cache_on_drop(struct shard *sh, const struct shard_message *m);
/* Drops what has come over a link; LINKS: over any. */
void edge_cache_clear(struct shard *sh, uint32_t peer);

/* Counts a MESSAGE_SHARED_PUBLISH, and returns the owner of its payload, see msg_new_sharing(). NULL: there
 * was no memory for the payload, and the leader is told so. */
struct msg *edge_cache_use(struct shard *sh, const struct shard_message *m);
/* Looks at so many payloads in use, and tells the leaders of those that no connection holds any more. */
void edge_cache_report(struct shard *sh, uint32_t checks_max);

#endif
