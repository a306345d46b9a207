/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_BACKLOG_H
#define COVEY_CORE_BACKLOG_BACKLOG_H

/* The backlog of a group, from its first job or consumer until the group has no member. A kept one
 * (keep.h) holds the group's subscription itself. */

#include "node/core/backlog/backlog_base.h"

struct pick;
struct publication;

static inline struct group_name route_name(const struct route *r)
{
    return (struct group_name){route_group(r), route_filter(r)};
}

/* The backlog with this id in a partition, or with NULL among the local sessions. The second makes it. */
struct group_backlog *backlog_find(const struct shard *sh, const struct partition *p, struct bytes id);
struct group_backlog *backlog_get(struct shard *sh, struct partition *p, struct bytes id);
/* Frees the memory, and tells nobody. Its session stays. */
void backlog_free(struct group_backlog *b);

/* Makes the backlog's session, if it has none. */
void backlog_open(struct group_backlog *b);
/* From now on the backlog counts for the limits of this user; empty: of nobody. It has a session. */
void backlog_user_set(struct group_backlog *b, struct bytes username);
/* The bytes of the jobs that wait, of a backlog with this session. */
uint64_t backlog_session_bytes(const struct session *s);

/* 0: no limit. */
void backlog_limits(const struct group_backlog *b, uint32_t *len_max, uint64_t *bytes_max);
/* Appends a job. A full backlog refuses a new one. */
void backlog_put(struct shard *sh, struct partition *at, struct publication *p, const struct pick *pick);
/* Moves a job, which is in flight in the backlog's session, behind all others. */
void backlog_move_back(struct group_backlog *b, uint64_t seq);

/* A session with the id of a backlog is loaded or has imported jobs; may have more to send; has dropped a job
 * that could not be stored; or ends. The last returns how many jobs it had. */
void backlog_on_session(struct session *s);
void backlog_on_pump(struct session *s);
void backlog_on_unstored(struct session *s);
void backlog_on_job_expired(struct session *s);
uint32_t backlog_on_session_end(struct session *s);

/* The route of the backlog's group has so many connected members; -1: there is no such route. */
int64_t backlog_members_online(const struct group_backlog *b);
/* Whether each partition has a leader, so that all persistent members are known. */
bool backlog_knows_all_routes(const struct group_backlog *b);

/* Once a second. Ends the backlog if its group has no member any more (MQTT 5.0 section 4.8.2). May free it.
 */
void backlog_look(struct group_backlog *b);

#endif
