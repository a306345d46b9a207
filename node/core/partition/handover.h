/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_HANDOVER_H
#define COVEY_CORE_PARTITION_HANDOVER_H

/* A planned change of leader loses no message and repeats none, with any QoS. Work queues and unfinished
 * deliveries of retained messages go on as after a crash.
 *
 * - RESIGNING: The old leader gives notice to all nodes. Their shards stop reading the partition's clients
 *   and stop their streams to it. Each answers with MESSAGE_NOTED, behind all that it has sent.
 * - DRAINING: The leader commits what it has, and puts the messages that it cannot send into its outbox. It
 *   resigns when all its clients and sources have their answers.
 * - OPENING: The new leader holds messages back until each shard has reopened its tunnels, and has sent
 *   MESSAGE_NOTED. So no connected client is taken for offline.
 *
 * Each wait is short. When one runs out, or a node is of 0.2.0, the change is like the one after a crash. */

#include "node/core/partition/message.h"

/* ---- the leader ---- */

void handover_init(struct partition *p);
void handover_begin(struct partition *p);
void handover_on_noted(struct shard *sh, const struct shard_message *m);
void handover_tick(struct partition *p);
/* Goes on with the messages that the partition has held back, see partition_holds_messages(). */
void handover_resume_held(struct partition *p);

/* Whether the leader has drained, and may resign. Asked at the end of a turn, when nothing is dirty. */
bool handover_is_done(const struct partition *p);

/* ---- each shard ---- */

/* The shard has acted on what it knows of the partition's leader. */
void handover_note(struct shard *sh, uint32_t partition);

#endif
