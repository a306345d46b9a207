/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_RECEIVER_H
#define COVEY_CORE_PARTITION_STREAM_RECEIVER_H

/* The receiving end of streams. A destination delivers each message, and answers in the order of the stream
 * when the message is safe.
 *
 * For messages that may arrive only once it keeps a mark: the source's highest number. A partition stores the
 * mark in the batch that has the message. The local sessions of a node have theirs in memory.
 *
 * A partition sends QoS 1 to a client before it has stored it, and a deposed leader would go on doing so. A
 * publisher that has come from another source may have had messages committed by the newer leader, and the
 * deposed one would let the next ones overtake these. So a source puts a fence into its streams when it has a
 * new tunnel: from there on the destination sends nothing before it has committed once more.
 *
 *     STORE_SEEN  key  be64 source   value  be64 incarnation | be64 highest number */

#include "node/core/partition/message.h"

struct store_batch;

MUST_USE enum err stream_marks_load(struct high_water_marks *all, struct store_reader *reader);
void stream_marks_seal(struct high_water_marks *all, struct store_batch *b);
/* Deletes the marks of a member's local sources. */
void stream_marks_forget(struct partition *p, uint64_t member);
/* Closes the streams too, and answers nothing. */
void stream_marks_fini(struct shard *sh, struct high_water_marks *all);

void stream_on_open(struct shard *sh, const struct shard_message *m);
/* Takes a message, or a part of a blob, which keeps its place among the messages. */
void stream_on_publish(struct shard *sh, const struct shard_message *m);
/* Resets the stream of a message that cannot be taken. The source sends all unanswered messages again. */
void stream_refuse(struct shard *sh, const struct shard_message *m);
/* Goes on with the messages that the partition has held back, or frees them. */
void streams_resume(struct partition *p);
void streams_drop_held(struct partition *p);
void stream_receivers_on_break(struct shard *sh, uint32_t peer);
/* Sends the answers of this turn. */
void stream_receivers_answer(struct shard *sh);

#endif
