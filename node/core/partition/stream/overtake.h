/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_OVERTAKE_H
#define COVEY_CORE_PARTITION_STREAM_OVERTAKE_H

/* Which messages a stream sends while an older one waits for its blob (blob_sender.h). None overtakes a
 * message of its publisher or of its topic. Nor does one that raises the destination's high-water mark: the
 * older ones would then be dropped as duplicates. */

#include "node/core/partition/stream/entry.h"

/* The next unsent entry that may overtake, or NULL. The caller takes it out of the list. *at keeps the place
 * between the calls of one loop, and begins as NULL. */
struct entry *overtake_next(struct send_queue *q, struct list **at);
/* Sorts the unsent entries by their numbers again, after the unanswered ones have returned to them. */
void overtake_undo(struct send_queue *q);

#endif
