/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_KEEP_H
#define COVEY_CORE_BACKLOG_KEEP_H

/* A kept backlog is an offline member of its own group, so that jobs come while no worker is subscribed. The
 * settings of a named group say which of its backlogs are kept, and for how long (decision 104).
 *
 * A kept backlog with jobs is orphaned when its group leaves the settings. It then collects no jobs without
 * members, but keeps those that it has until the group is back, or for settings.orphan_expiry_s (decision
 * 105). */

#include "node/core/backlog/backlog_id.h"

struct group_backlog;
struct shard;

/* Returns true if the group keeps the backlog of any filter that a client subscribes to. */
bool group_keeps_all(const struct settings *set, struct bytes group);
/* Returns true if the shared subscription has a member on any node, or a kept backlog. */
bool group_is_subscribed(const struct shard *sh, struct group_name name);
/* Returns true if a named group would delete a job that came now, for lack of members. */
bool group_abandons_jobs(const struct shard *sh, struct group_name name);

/* Returns for how long an orphaned backlog still keeps its jobs, and 0 for any other. It has a session. */
uint64_t backlog_orphan_left_ms(const struct group_backlog *b);

/* Adds or ends the backlog's own subscription. Call it at each join and each look. The backlog has a session.
 */
void backlog_keep_update(struct group_backlog *b);

#endif
