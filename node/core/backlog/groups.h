/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_GROUPS_H
#define COVEY_CORE_BACKLOG_GROUPS_H

/* A shard that has `groups` tells its backlogs and members of ticks, turns, broken links and its end. */

#include <stdint.h>

struct partition;
struct shard;

/* The connections have ended. */
void groups_fini(struct shard *sh);
void groups_tick(struct shard *sh);
/* Tells backlogs of room, and dispatches jobs. */
void groups_end_turn(struct shard *sh);
/* Frames over a link may be lost. */
void groups_on_break(struct shard *sh, uint32_t peer);
/* Frees the backlogs of a partition that closes. */
void groups_drop(struct partition *p);
/* The partition begins to serve, and its backlogs wait for their members from now on. */
void groups_on_loaded(struct partition *p);

#endif
