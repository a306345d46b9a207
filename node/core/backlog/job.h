/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_JOB_H
#define COVEY_CORE_BACKLOG_JOB_H

/* Jobs on their way to a backlog, and QoS 2 jobs on their way from it to a member. In a cluster they go by
 * streams. On a node that is alone they go by mail, and with a handoff where a crash must not lose or double
 * them:
 *
 *     STORE_HANDOFF  value  be32 HANDOFF_TO_BACKLOG | be32 pick | be16 length, filter | be16 length, group |
 *                           a message record */

#include "node/core/backlog/backlog_id.h"
#include "node/core/partition/stream/outbox.h"

struct consumer;
struct node;
struct publication;
struct slot;

/* Whether the route can have a backlog at all. */
bool route_takes_backlog(const struct route *r);
/* Whether a job can be sent to the group's backlog now; and whether all jobs of the group go there. */
bool backlog_is_reachable(struct shard *sh, struct group_name name);
bool backlog_is_wanted(struct shard *sh, const struct route *r);

/* Whether this job has to go there anyway. A QoS 2 job of a local, persistent session is stored in one commit
 * with its packet id only if it goes by the node's outbox. */
bool job_needs_backlog(struct shard *sh, const struct publication *p, const struct route *r);

/* Whether the node behind a link has an RPC_FEATURE_. */
bool job_link_has(const struct shard *sh, uint32_t peer, uint64_t feature);
/* Names this node for the strategy `local`. */
uint32_t job_node(const struct shard *sh);

/* Sends a new job to the backlog. Its publisher waits for that. */
void job_submit(struct shard *sh, struct publication *p, struct group_name name);
/* Sends a new job that a cluster's node has kept. It is in the shard's next batch. */
void job_submit_kept(struct shard *sh, struct publication *p, struct group_name name);
/* Sends a job that has been acknowledged to the backlog, also to a full one. It is in the next batch of the
 * partition, or of the shard if that is NULL. Its key is in its ticket, or in p->client_hash. */
void job_requeue(struct shard *sh, struct partition *from, struct publication *p, struct group_name name);
/* Notes in the ticket of a QoS 2 job, if it has one, that its member cannot take it. p gets a new copy of the
 * message, so somebody else has to hold the bytes of p->m. */
void job_mark_declined(struct shard *sh, struct publication *p);
/* Moves a QoS 2 job from a backlog to one of its members, with the backlog's next batch. */
void job_hand_over(const struct consumer *to, struct publication *p);

/* A job whose pick is not PICK_MEMBER has reached a partition, or with NULL this node. */
void job_arrive(struct shard *sh, struct partition *at, struct publication *p, const struct pick *pick);

/* Puts the handoffs that a start finds into their backlogs. handoff_load() follows, and commits that. */
MUST_USE enum err jobs_load(struct node *n);

/* Stores a job that has bypassed its group's backlog, and is in this slot of a clean member. The publisher of
 * p waits for that commit. The record is deleted when the slot ends; a start that finds it requeues the job.
 */
void job_keep(struct shard *sh, struct publication *p, struct slot *slot, struct group_name name);

#endif
