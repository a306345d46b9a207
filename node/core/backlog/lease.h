/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_LEASE_H
#define COVEY_CORE_BACKLOG_LEASE_H

/* A backlog's consumers, and the jobs that they hold. A job stays in the backlog until a worker has
 * acknowledged it. It goes to another consumer when the first one leaves or holds it too long. Only a job
 * that a member gets with QoS 2 moves into that member's session, and stays there [MQTT-4.8.2-5]. */

#include "node/core/backlog/state.h"
#include "node/core/partition/message.h"

/* MESSAGE_JOIN, MESSAGE_JOB_DONE and MESSAGE_LEAVE. */
void consumer_on_message(struct shard *sh, const struct shard_message *m);
/* The consumers behind a link leave. */
void consumers_on_break(struct shard *sh, uint32_t peer);
/* Frees the consumers and the leases, and tells nobody. */
void consumers_free(struct group_backlog *b);
/* Frees the consumers and the leases, and has the members join again: the backlog's next session uses the
 * numbers of jobs anew. */
void consumers_reset(struct group_backlog *b);

/* Sends jobs to the consumers that have room. */
void leases_dispatch(struct group_backlog *b);
/* Takes back the jobs that have been held too long. */
void leases_tick(struct group_backlog *b);

#endif
