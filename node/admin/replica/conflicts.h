/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_CONFLICTS_H
#define COVEY_ADMIN_REPLICA_CONFLICTS_H

/* Tells the operator what has happened to replicated records when nodes met: conflicts (node/kit/merge.h),
 * and records that this node gave up (left_out.h). Both are events, so their alarms last for a fixed time.
 * The admin thread's. Initialize the struct with zeros. */

#include "node/admin/kit/alarms.h"
#include "proto/base/bytes.h"

enum { CONFLICTS_ALARM_MS = 3600 * 1000 };

struct conflicts {
    uint64_t n;        /* since the alarm began */
    uint64_t until_ms; /* the end of the alarm, monotonic */
    uint64_t bans_n;   /* conflicts of bans that are counted already */
    char last[96];
    uint64_t left_out_until_ms;
    char left_out[ALARM_MESSAGE_MAX];
};

extern const struct alarm_help conflict_alarms[];

/* Logs a conflict. `kind` names the table. */
void conflicts_add(struct conflicts *c, struct log_sink *log, const char *kind, struct bytes name);
/* Raises the alarms; call between alarms_begin() and alarms_end(). Shard 0 logs the conflicts of bans itself;
 * `bans_n` is their number since the start. */
void conflicts_alarms(struct conflicts *c, struct alarms *alarms, uint64_t bans_n, uint64_t wall_ms);

#endif
