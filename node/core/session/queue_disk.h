/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_QUEUE_DISK_H
#define COVEY_CORE_QUEUE_DISK_H

/* A session's queue on disk: chunks of messages, and the record of what is acknowledged.
 *
 *     STORE_QUEUE  key    be64 session | be64 sequence number of the first message
 *                  value  u8 version | messages:
 *                         be64 sequence number | u8 qos, retain << 2, hold << 3, has_uid << 4 |
 *                         be64 uid if it has one | be16 n, n x be32 Subscription Identifiers |
 *                         a message record (proto/mqtt/msg.h)
 *     STORE_STATE  key    be64 session
 *                  value  u8 version | be64 low | be64 reserved | be64 queued | be64 queued_bytes |
 *                         be32 n, n x u8 slot states from low on |
 *                         be32 n, n x be16 received QoS 2 ids, n x be32 their tags (pidset.h; optional) */

#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "storage/store.h"

struct sealed;

/* Reads the store that has the queue; NULL: the node has none. */
struct store_reader *queue_reader(const struct session *s);

/* Makes the slot at seq (== q->sent) be in the window: from the tail, or from the store. False: it cannot be
 * had now. */
bool queue_fetch(struct session *s, uint64_t seq);
/* The key of the committed chunk from which a slot of the window can be filled again, or 0. */
uint64_t queue_reload_key(const struct session *s, uint64_t seq);
/* Fills a slot that queue_unload() has emptied, which may move all slots. False: the chunk awaits a repair.
 */
bool queue_reload(struct session *s, uint64_t seq);
/* Reads the next chunk of the disk-only part into the window, which is empty. q->sent moves over the numbers
 * that have no message, so that they take no slots. Returns false if the chunk waits for a repair. */
bool queue_refill(struct session *s);
/* Moves q->sent over a slot that has no message to send. */
void queue_skip(struct session *s);
/* Writes the messages [q->sealed, q->next) that are not yet acknowledged, drops chunks that are no longer
 * needed, and writes the state. */
void queue_seal(struct session *s, struct store_batch *b, struct sealed *out);
/* Whether a message that was there at the last call still has to be stored. */
bool queue_has_overdue(struct sendq *q);
/* Whether the new messages stay out of a partition's batch, because their client is about to acknowledge
 * them. */
bool queue_may_wait(const struct session *s);
/* The batch with [from, to) is in the store, or is not. */
void queue_on_stored(struct session *s, const struct sealed *sealed);
void queue_on_store_failed(struct session *s, const struct sealed *sealed);
/* Restores q and rx2 from the state record. False: corrupt. */
bool queue_load_state(struct session *s, struct bytes record);
/* The state record is lost: a queue of all chunks that the store has of the session. What was acknowledged
 * and not yet deleted comes again. */
void queue_recover(struct session *s, struct store_reader *r);
/* All has been sent that could be read back. The stored count may still have jobs and QoS 0 messages, which
 * were in memory only. What a damaged store has lost counts as dropped. */
void queue_on_drained(struct session *s);

#endif
