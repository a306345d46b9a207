/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_BACKLOG_H
#define COVEY_CORE_BACKLOG_BACKLOG_H

/* The backlog of a group, from its first job or consumer until the group has no member. */

#include "node/core/backlog/backlog_id.h"
#include "node/core/backlog/state.h"
#include "node/core/session/session.h"

struct pick;
struct publication;

static inline struct bytes backlog_id(const struct group_backlog *b)
{
    return bytes_of(b->id, b->id_n);
}

static inline struct group_name backlog_name(const struct group_backlog *b)
{
    return backlog_id_read(backlog_id(b));
}

static inline struct group_name route_name(const struct route *r)
{
    return (struct group_name){route_group(r), route_filter(r)};
}

/* The partition of the backlog with this id, or on a single node its shard. */
uint32_t backlog_id_place(const struct shard *sh, struct bytes id);

/* The backlog with this id in a partition, or with NULL among the local sessions. The second makes it. */
struct group_backlog *backlog_find(const struct shard *sh, const struct partition *p, struct bytes id);
struct group_backlog *backlog_get(struct shard *sh, struct partition *p, struct bytes id);
/* Frees the memory, and tells nobody. Its session stays. */
void backlog_free(struct group_backlog *b);

/* 0: no limit. */
void backlog_limits(const struct group_backlog *b, uint32_t *len_max, uint64_t *bytes_max);
/* Appends a job. A full backlog refuses a new one. */
void backlog_put(struct shard *sh, struct partition *at, struct publication *p, const struct pick *pick);
/* Has its jobs dispatched at the end of the turn. */
void backlog_wake(struct group_backlog *b);

/* A session with the id of a backlog is made, may have more to send, or ends. */
void backlog_on_session(struct session *s);
void backlog_on_pump(struct session *s);
void backlog_on_session_end(struct session *s);

/* Ends the backlog if its group has no member any more (MQTT 5.0 section 4.8.2). May free it. */
void backlog_look(struct group_backlog *b);

#endif
