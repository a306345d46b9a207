/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_CONSUMER_H
#define COVEY_CORE_BACKLOG_CONSUMER_H

/* A backlog's consumers: they join, answer for the jobs that they hold, and leave.
 *
 * The backlog's session stores the mountpoint and the user name of its members. The mountpoint is the longest
 * of any member. The user, for whose limits the backlog counts, is that of the first member. It changes when
 * another user's member acknowledges a job while the first user has no member connected. So a client cannot
 * impose its own limit on a group by subscribing. */

#include "node/core/backlog/state.h"
#include "node/core/partition/message.h"

/* MESSAGE_JOIN, MESSAGE_JOB_DONE and MESSAGE_LEAVE. */
void consumer_on_message(struct shard *sh, const struct shard_message *m);
/* The consumers behind a link leave. */
void consumers_on_break(struct shard *sh, uint32_t peer);
/* The backlog has a new session. */
void consumers_on_open(struct group_backlog *b);
/* Frees the consumers and the leases, and tells nobody. */
void consumers_free(struct group_backlog *b);
/* Frees the consumers and the leases, and has the members join again: the backlog's next session may use the
 * numbers of jobs anew. */
void consumers_reset(struct group_backlog *b);

#endif
