/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_READER_SUBSCRIBE_H
#define COVEY_CORE_HISTORY_READER_SUBSCRIBE_H

/* Decides whether a session gets a reader, and where that begins. */

#include "node/core/history/reader.h"

struct record_sub;

/* Checks what needs no rights. Both functions return the code for the SUBACK, and set *text for a refusal. */
enum reason history_reader_judge(const struct session *s, const struct subscribe_item *item,
                                 const char **text);
/* `inner` has the authorized filter with its mountpoint. A reader that exists only takes the new options. The
 * session may be offline. b is NULL if no SUBSCRIBE has asked for the reader. */
enum reason history_reader_add(struct session *s, struct bytes subscribed, const struct subscribe_item *inner,
                               uint32_t subscription_id, uint8_t grantors, struct suback *b,
                               const char **text);
/* Adds a reader of the client's local session. As in a SUBSCRIBE, one from a position or a time replaces the
 * readers of its filter, unless the session names a later one. A reader that both sessions have stays as it
 * is. */
void history_reader_import(struct session *s, const struct record_sub *record);
/* The new readers of this SUBACK each take a reference. */
void history_readers_hold(struct conn *c, const struct suback *b, struct pending *hold);

#endif
