/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_DEAD_LETTER_H
#define COVEY_CORE_BACKLOG_DEAD_LETTER_H

/* A job that is given up becomes a dead letter: it is kept in a backlog of its own (backlog_id.h), and
 * published below the group's dead_letter_topic. User Properties behind the job's own say why:
 *
 *     dead_letter_group, dead_letter_reason, dead_letter_attempts, and only in the kept one dead_letter_user
 */

#include "node/core/backlog/state.h"

struct slot;

enum job_failure { JOB_TIMED_OUT, JOB_WORKER_LOST, JOB_WAS_REJECTED };

/* Makes the dead letter, in the same batch as the job's deletion. False: the group has no place for it, and
 * that is counted and logged. */
bool dead_letter_make(struct group_backlog *b, const struct slot *job, enum job_failure why,
                      uint32_t attempts);

struct dead_letter {
    struct bytes props; /* of the job */
    struct bytes reason, username;
    uint32_t attempts;
};
/* Views of the properties of a dead letter that is kept. */
struct dead_letter dead_letter_read(struct bytes props);

/* Of a backlog of dead letters. Moves one that is in memory to the end of the group's backlog, as a new job.
 */
void dead_letter_retry(struct group_backlog *b, uint64_t seq);
/* The same for all that it has now, a limited number with each tick. */
void dead_letters_retry(struct group_backlog *b);
void dead_letters_tick(struct group_backlog *b);

#endif
