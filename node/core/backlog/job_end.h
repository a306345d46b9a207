/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_JOB_END_H
#define COVEY_CORE_BACKLOG_JOB_END_H

/* The balance of a backlog. Every job is counted when it comes, and leaves through this file, for a reason.
 */

#include "node/core/backlog/state.h"
#include "node/kit/sendq.h"

/* The number by which a strategy chooses the job's consumer. */
static inline uint32_t job_key(const struct slot *job)
{
    return job->ids_n ? slot_ids(job)[0] : 0;
}

/* The jobs that are not done, with those that members hold. The backlog has a session, also in what follows.
 */
uint64_t jobs_count(const struct group_backlog *b);
void jobs_count_in(struct group_backlog *b);
/* For jobs that have left the queue already. */
void jobs_count_end(struct group_backlog *b, enum job_end why, uint64_t n);

/* Deletes a job that is in memory with the next commit. A job with a lease ends by lease_end(). */
void job_end(struct group_backlog *b, uint64_t seq, enum job_end why);
/* Ends all jobs, and the session with them. Logs and returns how many there were. */
uint64_t jobs_end_all(struct group_backlog *b, enum job_end why);

/* Brings the totals and the rates up to date. */
void jobs_measure(struct group_backlog *b);

#endif
