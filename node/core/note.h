/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_NOTE_H
#define COVEY_CORE_NOTE_H

/* What happens to clients and messages and has no point of its own (connected, subscribed, ... have one, see
 * points.h): one call for each event of events.h. Of what is rare; ordinary messages are not told here.
 *
 * topic: n 0: it is about none. text: for people, static or gone after the call; NULL: the event's own. */

#include "node/core/events.h"
#include "proto/base/bytes.h"

struct conn;
struct msg;
struct publication;
struct session;
struct shard;

/* detail: a reason code, or what journal.h says. */
void note_conn(struct conn *c, enum journal_what what, struct bytes topic, uint32_t detail, const char *text);
/* Of a session, which may be offline. */
void note_session(struct session *s, enum journal_what what, struct bytes topic, uint32_t detail,
                  const char *text);
/* A message is not given to this subscriber. */
void note_drop(struct session *s, const struct publication *p, enum journal_what why);
/* Likewise; it waited in the session's queue. */
void note_drop_queued(struct session *s, const struct msg *m, enum journal_what why);
/* A message, whose publisher may be no client. */
void note_message(struct shard *sh, const struct publication *p, enum journal_what what, const char *text);
/* Of the link to a peer: JOURNAL_LINK_DOWN, _LINK_UP, or _NODE_GIVEN_UP: what waited for it has been dropped.
 */
void note_link(struct shard *sh, enum journal_what what, uint32_t peer, const char *text);
/* Counts and notes a message with QoS 0 for which the client has no room. */
void note_slow_reader(struct session *s, const struct publication *p);

#endif
