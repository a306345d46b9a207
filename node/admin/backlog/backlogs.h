/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_BACKLOGS_H
#define COVEY_ADMIN_BACKLOGS_H

/* The backlogs of shared subscriptions that this node runs, and the members whose sessions it runs: as rows
 * for the API, as metrics and as alarms. */

#include "node/admin/env.h"
#include "node/admin/kit/text.h"

#include <jansson.h>

/* New arrays. Each row has `topic`, as it is subscribed. */
json_t *backlog_rows(const struct admin_env *env);
json_t *group_member_rows(const struct admin_env *env);

void backlogs_metrics_put(struct text *out, const struct admin_env *env);
void backlogs_alarms_check(struct admin_env *env, uint64_t wall_ms);

#endif
