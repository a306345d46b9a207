/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_NOTICE_H
#define COVEY_CORE_ROAM_NOTICE_H

/* A node that has reported the end of a local session's connection, by a will or an event, tells all members
 * when that report was delivered. A member closes the client's connection if that began earlier: the report
 * may have followed the client's "online", and only the client can correct it (docs/internals/wills.md).
 *
 * A notice is stored with the will's deletion, and kept until each member has confirmed it.
 *
 *     STORE_META  key    "notice/" | be64 a stamp of this node
 *                 value  u8 1 if the report is delivered | be64 the stamp of that time | client id */

#include "proto/base/bytes.h"
#include "proto/base/err.h"

#define NOTICE_PREFIX "notice/"

struct node;
struct notices;
struct peer_query;
struct session;
struct shard;

void notices_init(struct shard *sh);
void notices_fini(struct shard *sh);
/* Needs the loaded outboxes. */
MUST_USE enum err notices_load(struct node *n);
void notices_tick(struct shard *sh);
/* At the end of a turn: sends the notices whose reports are delivered. */
void notices_step(struct shard *sh);
/* Drops the oldest notices, which wait for a member that stays away. False: all are pending. */
bool notices_make_room(struct shard *sh, struct notices *all,
                       void (*drop)(struct shard *sh, struct peer_query *q));

/* To be called just before the report. Does nothing without other members. A replicated session gets the
 * notice of leader_notice.h. */
void notice_begin(const struct session *s);
/* Begins the notice of a local session that has ended. */
void notice_begin_for(struct shard *sh, struct bytes client_id);
/* Whether a report about this client is on its way. The node keeps the client id meanwhile, so that the next
 * CONNECT waits. */
bool notice_is_pending(const struct shard *sh, struct bytes client_id);
/* For a session that ends. Returns true if a pending notice now keeps its client id, and will release it. */
bool notice_keeps_id(const struct session *s);
/* Closes the connection of a client that has been reported as gone. */
void notice_disconnect(struct session *s);

/* By MAIL_CALL; both take a struct query_mail. */
void notice_on_arrival(struct shard *sh, void *mail);
void notice_on_answer(struct shard *sh, void *mail);

#endif
