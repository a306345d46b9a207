/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_DEAD_LETTER_H
#define COVEY_CORE_BACKLOG_DEAD_LETTER_H

/* A job that has had all its attempts becomes a dead letter, or is dropped. */

#include "node/core/backlog/state.h"

/* Publishes the job to the group's topic for dead letters, followed by a slash and the job's own topic. That
 * is in the same batch as the job's deletion. Without such a topic the job is dropped, and counted. */
void dead_letter_publish(struct group_backlog *b, const struct msg *job, const struct group_settings *set,
                         uint32_t attempts);

#endif
