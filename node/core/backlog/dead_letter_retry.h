/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_DEAD_LETTER_RETRY_H
#define COVEY_CORE_BACKLOG_DEAD_LETTER_RETRY_H

/* An operator moves dead letters back to their group's backlog. */

#include <stdint.h>

struct group_backlog;

/* Of a backlog of dead letters. Moves one that is in memory to the end of the group's backlog, as a new job.
 */
void dead_letter_retry(struct group_backlog *b, uint64_t seq);
/* The same for all that it has now, a limited number with each tick. */
void dead_letters_retry(struct group_backlog *b);
void dead_letters_tick(struct group_backlog *b);

#endif
