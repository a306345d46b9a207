/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_INFO_H
#define COVEY_CORE_BACKLOG_INFO_H

/* Backlogs and members, for operators. All functions run on the shard's thread, and the views last while the
 * callback does. A backlog is in one shard of one node. Its members are where their sessions are. */

#include "node/core/backlog/backlog_id.h"
#include "node/core/backlog/totals.h"

struct msg;
struct node;
struct shard;

struct backlog_info {
    struct group_name name;  /* see group_is_dead_letters() */
    uint64_t waiting;        /* jobs that no member has */
    uint64_t waiting_bytes;  /* of those */
    uint64_t in_flight;      /* jobs that members have, and have not acknowledged */
    uint64_t oldest_ms;      /* the age of the oldest job that is not done; 0: there is none */
    uint32_t len_max;        /* 0: no limit */
    uint64_t bytes_max;      /* 0: no limit */
    bool awaits_workers;     /* it is kept (keep.h), and has no connected member */
    uint64_t orphan_left_ms; /* until it is deleted, if it is orphaned and has no member; else 0 */
    struct job_totals totals;
    struct job_rates rates;
    struct letter_losses losses; /* zeros after an hour without one */
};

struct group_member_info {
    struct group_name name;
    struct bytes client_id;
    uint64_t deliveries; /* on this connection */
    uint32_t leases;     /* jobs of the backlog that it holds */
    bool is_stalled;     /* it holds jobs, and has acknowledged none for a second */
};

/* Whether backlogs_each() would find one. Any thread. */
bool backlogs_exist(const struct node *n, uint32_t shard);
/* The backlogs that have a session, with those of dead letters. */
void backlogs_each(struct shard *sh, void (*fn)(void *ctx, const struct backlog_info *info), void *ctx);
/* The members with a connection. */
void group_members_each(struct shard *sh, void (*fn)(void *ctx, const struct group_member_info *info),
                        void *ctx);

struct job_info {
    const struct msg *msg;
    uint64_t id;
    uint32_t attempts;           /* its failures */
    struct bytes props;          /* as it was published */
    struct bytes reason, worker; /* of a dead letter, see dead_letter.h */
    bool is_held;                /* by a member */
};

/* The following take the name of a group, or that of its dead letters. False: the shard does not have this
 * backlog, or the job is not among its oldest BACKLOG_PEEK_MAX. Changes are stored with the next commit. */
enum { BACKLOG_PEEK_MAX = 1000 };
/* An id that stands for all jobs. */
#define JOBS_ALL UINT64_MAX

/* The oldest jobs that are not done, `max` at most. */
bool backlog_peek(struct shard *sh, struct group_name name, uint32_t max,
                  void (*fn)(void *ctx, const struct job_info *job), void *ctx);
/* Calls fn for one job. */
bool backlog_peek_one(struct shard *sh, struct group_name name, uint64_t id,
                      void (*fn)(void *ctx, const struct job_info *job), void *ctx);
/* Deletes jobs, and says how many. */
bool backlog_purge(struct shard *sh, struct group_name name, uint64_t id, uint64_t *count);
/* Moves dead letters back to their group's backlog, and says how many. */
bool backlog_retry(struct shard *sh, struct group_name name, uint64_t id, uint64_t *count);

#endif
