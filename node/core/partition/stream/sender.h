/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_SENDER_H
#define COVEY_CORE_PARTITION_STREAM_SENDER_H

/* The sending end of streams. A source numbers its messages, and has one send queue for each destination, in
 * which nothing overtakes. After a break it opens a new stream, and sends all that is unanswered, oldest
 * first.
 *
 * A message stays in memory, and its publisher waits for the destinations. Wills, and QoS 2 messages of
 * persistent sessions, go into the outbox instead, and are sent after that commit. When an answer is overdue,
 * a partition spills the send queue into its outbox. A local source has one disk only, and tells the
 * publishers of a failure, unless partition_outage.spills says otherwise. */

#include "node/core/partition/stream/outbox.h"

struct publication;
struct shard_message;

/* Sends p to the destinations, from the partition of its publisher or else from the shard's local source. */
void stream_publish(struct shard *sh, struct publication *p, const struct destinations *to,
                    const struct pick *pick);

/* Sends a message that nobody would send again. It is in the source's next batch, and is never refused. */
void stream_move(struct source *s, struct publication *p, const struct destinations *to,
                 const struct pick *pick);

/* Delivers p to all its subscribers, on a node that has partitions. The messages of a replicated session go
 * to all of them by streams. */
void stream_route(struct shard *sh, struct publication *p, const struct match *match);

/* Whether the source takes new messages with QoS 1 and 2. */
bool source_has_room(const struct source *s);

/* Numbers p, and puts it into the send queues to the destinations. */
void source_publish(struct source *s, struct publication *p, const struct destinations *to,
                    const struct pick *pick, bool by_outbox);

void source_init_local(struct source *s, struct shard *sh);
/* Fills the send queues from the outbox, when the node starts. */
MUST_USE enum err source_load(struct source *s, struct store_reader *reader);
/* Fills the send queues from the outbox of a loading partition, until *work is used up. */
MUST_USE enum err source_load_slice(struct source *s, struct outbox_place *at, int32_t *work);
/* Drops all send queues, and tells nobody. */
void source_fini(struct source *s);

/* Whether a message from this time or before is unanswered. */
bool source_has_older(const struct source *s, uint32_t destination, uint64_t time_ms);
/* Whether the partitions have answered all messages from this time or before. */
bool source_has_delivered(const struct source *s, uint64_t time_ms);

/* Moves all that a partition has not sent into its outbox, also QoS 0, and ends the waits of its publishers.
 */
void source_spill(struct source *s);

/* Whether all that was sent is answered. */
bool source_is_answered(const struct source *s);

/* Sends what may be sent now. */
void source_pump(struct source *s);
/* The same, after it has dealt with overdue answers and closed streams. */
void source_tick(struct source *s);
void source_on_leader(struct source *s, uint32_t partition);
void source_on_break(struct source *s, uint32_t peer);

void stream_on_answer(struct shard *sh, const struct shard_message *m);
void stream_on_blob_ack(struct shard *sh, const struct shard_message *m);
void stream_on_reset(struct shard *sh, const struct shard_message *m);

#endif
