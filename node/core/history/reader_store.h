/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_READER_STORE_H
#define COVEY_CORE_HISTORY_READER_STORE_H

/* A persistent reader is a row among its session's subscriptions, with the position before the oldest message
 * that the client has not acknowledged. Its messages are not stored: it reads them from the history again. */

#include "node/core/history/reader.h"

/* A release without persistent readers takes the row for an ordinary subscription. With this prefix before
 * its filter, that subscription matches nothing, and the client's SUBSCRIBE does not replace it. */
#define READER_ROW_PREFIX "$SYS/"
enum { READER_ROW_PREFIX_N = sizeof READER_ROW_PREFIX - 1 };

/* The reader's next message has this number in the queue. Call it before `queued` moves past the message. */
void history_reader_on_queued(struct history_reader *r, uint64_t seq);
/* Takes the unacknowledged messages out of the queue, goes back to the first one with a number above
 * `passed`, and stores the position. The client's connection has those up to `passed`, or may have them. */
void history_reader_rewind(struct history_reader *r, uint64_t passed);
void history_readers_rewind(struct session *s, uint64_t passed);

/* The views in the record last until the next call. */
struct record_sub history_reader_record(struct history_reader *r);
/* Makes the reader of a record. NULL: the record is malformed, or the session has that reader. */
struct history_reader *history_reader_restore(struct session *s, const struct record_sub *record);

/* These functions do nothing for a clean reader. */
void history_reader_store(struct history_reader *r);
void history_readers_store(struct session *s);
void history_reader_store_if_due(struct history_reader *r);
void history_reader_unstore(struct history_reader *r);
/* Stores what the clients of a partition have acknowledged, for its next leader. */
void history_readers_flush(struct shard *sh, const struct partition *p);

#endif
