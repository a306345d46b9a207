/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_DEAD_LETTER_H
#define COVEY_CORE_BACKLOG_DEAD_LETTER_H

/* A job that is given up becomes a dead letter: it is kept in a backlog of its own (backlog_id.h), and
 * published below the group's dead_letter_topic. User Properties behind the job's own say why:
 *
 *     dead_letter_group, dead_letter_reason, dead_letter_attempts
 *     only in the kept one: dead_letter_user, dead_letter_worker
 *
 * A dead letter is a new message, so its time is that of the failure.
 */

#include "node/core/backlog/state.h"
#include "node/core/backlog/backlog_id.h"
#include "proto/mqtt/packet.h"

struct slot;

enum job_failure { JOB_TIMED_OUT, JOB_WORKER_LOST, JOB_WAS_REJECTED };

/* The job is the likely cause of its holder's failure. It is retried, or it becomes a dead letter. */
void lease_fail(const struct consumer *worker, struct lease *l, enum job_failure why);
/* Sends the job to the dead letters, or drops it. Frees l. */
void lease_give_up(const struct consumer *worker, struct lease *l, enum job_failure why);
/* Logs that b has kept this dead letter, or logs and counts why it is lost. b is the group's backlog or that
 * of its dead letters. */
void dead_letter_report(struct group_backlog *b, const struct message_in *m, enum letter_fate fate);
/* Appends a message with this key to another backlog, in b's next batch. Returns false without memory. */
bool dead_letter_send(struct group_backlog *b, struct message_in m, uint32_t key, struct group_name to);

struct dead_letter {
    struct bytes props; /* of the job */
    struct bytes reason, username;
    struct bytes worker; /* its client id; empty in a letter of an earlier release */
    uint32_t attempts;
};
/* Views of the properties of a dead letter that is kept. */
struct dead_letter dead_letter_read(struct bytes props);

#endif
