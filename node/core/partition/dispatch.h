/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_DISPATCH_H
#define COVEY_CORE_PARTITION_DISPATCH_H

/* What the shard's own entry points call in this folder, if it has `partitions`. */

#include "node/core/partition/conf.h"

struct shard;

void partitions_init(struct shard *sh);
/* Reads the shard's own outbox and the partitions' clocks, when the node starts. */
MUST_USE enum err partitions_load(struct shard *sh);
/* Closes the partitions that it leads. The connections that have sockets are finished. */
void partitions_fini(struct shard *sh);
void partitions_tick(struct shard *sh);
/* For MAIL_CALL; frees the struct peer_link. */
void partitions_on_link(struct shard *sh, void *link);
/* Takes the frame. */
void partitions_on_frame(struct shard *sh, struct shard_frame *frame);
/* Nothing is dirty: submits batches and mails frames. May make connections dirty; then it is called again. */
void partitions_end_turn(struct shard *sh);
/* When a turn has to end again at the latest; UINT64_MAX: the next tick is soon enough. */
uint64_t partitions_due_ms(const struct shard *sh);
/* The messages in the outboxes of the shard and its partitions. */
uint64_t partitions_outbox_count(const struct shard *sh);
/* By MAIL_CALL, with a struct partition_outage that is freed. */
void partitions_on_outage(struct shard *sh, void *outage);

#endif
