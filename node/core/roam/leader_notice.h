/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_LEADER_NOTICE_H
#define COVEY_CORE_ROAM_LEADER_NOTICE_H

/* A clean start goes on without its partition's leader if that does not answer. The stored session then keeps
 * the will of the older connection. So a leader tells all members when a will or a disconnect event was
 * delivered, as notice.h does for local sessions.
 *
 * A member closes only a connection that has bypassed the leader, because the leader orders all others
 * itself. These notices are not stored. */

#include "proto/base/bytes.h"

struct session;
struct shard;

void leader_notices_init(struct shard *sh);
void leader_notices_fini(struct shard *sh);
void leader_notices_tick(struct shard *sh);

/* To be called just before the report about a replicated session. */
void leader_notice_begin(const struct session *s);
/* Calls fn once no report about the client is on its way. If a newer wait or report replaces this one, arg
 * goes to free() instead. */
void leader_notice_await(struct shard *sh, struct bytes client_id, void (*fn)(struct shard *sh, void *arg),
                         void *arg);
/* By MAIL_CALL, at the shard of the client's partition; takes a struct query_mail. */
void leader_notice_on_answer(struct shard *sh, void *mail);

#endif
