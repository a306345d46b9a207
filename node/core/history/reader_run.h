/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_READER_RUN_H
#define COVEY_CORE_HISTORY_READER_RUN_H

/* Fetches the pages of connected readers. */

#include "node/core/history/reader.h"

struct message_withheld;

/* The reader begins to read for its session's connection. */
void history_reader_connect(struct history_reader *r, struct history_from from);
void history_reader_end(struct history_reader *r);
/* False: the session has no reader with this filter. */
bool history_reader_remove(struct session *s, struct bytes subscribed);
/* The session has got a connection, or is about to lose it. A connection may go on in another tunnel, so the
 * readers go back to what was sent only with history_readers_rewind(). */
void history_readers_resume(struct session *s);
void history_readers_suspend(struct session *s);

/* The history with this name while it covers the filter, or else the narrowest that does. NULL: none does. */
const struct history_definition *history_reader_definition(const struct session *s, const char *name,
                                                           struct bytes filter);
/* Why a history's settings keep it from the session, or NULL. d may be NULL. */
const char *history_denial(const struct history_definition *d, const struct session *s);
/* Why a reader gets nothing now, whatever its history answers, or NULL. */
const char *history_reader_denial(const struct history_reader *r);
/* Why this node's ACL denies the whole filter of a persistent reader, or NULL. Too slow for each message. */
const char *history_reader_acl_denial(const struct history_reader *r);
/* Asks the same of the reader's edge. reader_hold.h takes the answer. */
void history_reader_ask_edge(struct history_reader *r, const struct message_withheld *cause);
/* Drops the page and the request. The next request is for what the reader has not queued. */
void history_reader_drop_page(struct history_reader *r);
/* Frees the reader's page, and asks for the next one. */
void history_reader_advance(struct history_reader *r);
/* Makes all readers drop their pages, and ask again for what they have not queued. */
void history_readers_refetch(struct shard *sh);
void history_readers_tick(struct shard *sh);

#endif
