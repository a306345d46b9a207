/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_MEMBER_I_H
#define COVEY_CORE_BACKLOG_MEMBER_I_H

/* Between member.c, member_finished.c and member_return.c. */

#include "node/core/backlog/state.h"
#include "proto/shard/messages.h"

static inline struct bytes member_id(const struct group_member *m)
{
    return bytes_of(m->id, m->id_n);
}

/* Has member_update() called at the end of the turn. */
void member_wake(struct group_member *m);
/* Does nothing while the backlog has no leader, or the session waits for its first import. */
void member_join(struct group_member *m);
void member_leave(struct group_member *m, enum leave_cause cause);
/* Tells the backlog of the member's room, and unless seq is 0 of a job. The member has joined. */
void member_answer(struct group_member *m, uint64_t seq, enum job_result result);

struct group_takers {
    uint32_t online;  /* the connected members on all nodes */
    bool has_backlog; /* see backlog_is_wanted() */
};
struct group_takers member_takers(const struct group_member *m);
/* Whether the group has somebody else for a job: so many connected members, or a persistent one. */
bool member_has_takers(struct group_member *m, uint32_t online_min);

/* The session has a QoS 2 job with this ticket at seq; it gives that job back; the member forgets them all.
 */
void member_moved_add(struct group_member *m, uint64_t seq, uint64_t ticket);
void member_moved_del(struct group_member *m, uint64_t ticket);
void member_moved_clear(struct group_member *m);
/* Sends JOB_FINISHED for all that the worker has finished since the last call. */
void member_report_finished(struct group_member *m);

#endif
