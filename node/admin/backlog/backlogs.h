/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_BACKLOGS_H
#define COVEY_ADMIN_BACKLOGS_H

/* The backlogs of shared subscriptions that this node runs, and the members whose sessions it runs: as rows
 * for the API, as metrics and as alarms. */

#include "node/admin/env.h"
#include "node/admin/kit/text.h"
#include "node/core/backlog/totals.h"

#include <jansson.h>

/* The fields of a backlog's row that count its ended jobs: "ended_" and the reason. */
extern const char *const backlog_ended_fields[JOB_ENDS];

extern const struct alarm_help backlog_alarms[];

/* New arrays. Each row has `topic`, as it is subscribed. A group's dead letters have a row of their own. */
json_t *backlog_rows(const struct admin_env *env);
json_t *group_member_rows(const struct admin_env *env);

void backlogs_metrics_put(struct text *out, struct admin_env *env);
void backlogs_alarms_check(struct admin_env *env, uint64_t wall_ms);

#endif
