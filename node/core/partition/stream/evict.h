/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_EVICT_H
#define COVEY_CORE_PARTITION_STREAM_EVICT_H

/* Bounds the memory of a send queue to a partition. Messages that the outbox has stored for this queue alone
 * are evicted: one entry stands for a span of them, and they are read back when it is their turn. They still
 * count in the bytes of the queue and of its source. */

#include "node/core/partition/stream/entry.h"

/* Whether the queue is so long that a new message should have a record of its own, to be evicted. */
bool send_queue_is_long(const struct send_queue *q);
/* Evicts the newest messages that can be, while the queue has too many in memory. */
void send_queue_evict(struct send_queue *q);
/* Puts the first messages of a span in front of its entry, and frees that with the last one. False: none
 * could be read now. */
bool span_reload(struct send_queue *q, struct entry *e);
/* Frees the entry. Its records stay in the outbox. */
void span_drop(struct send_queue *q, struct entry *e);

#endif
