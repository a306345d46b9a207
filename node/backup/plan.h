/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_PLAN_H
#define COVEY_BACKUP_PLAN_H

/* The decisions of the schedule, from the reports of the nodes. It has no state, and does no I/O.
 *
 *     reports  {node: {"rows": its backups (backup_dir.h), "due": its latest due time, "is_ready",
 * "is_busy"}}
 *
 * Times are Unix seconds. A backup from the future, which a wrong clock has made, counts for nothing. */

#include "node/admin/kit/json.h"
#include "node/backup/backup_conf.h"

/* The latest due time that is not after now_s; 0: there is no schedule. */
uint64_t plan_due_s(const struct backup_conf *conf, uint64_t now_s);
/* The start of the newest backup of a kind, or of any kind if that is NULL; 0: there is none. */
uint64_t plan_last_s(const json_t *reports, const char *kind, uint64_t now_s);
/* Whether this node is to make the backup that is due: no other one is busy, and of those that are ready for
 * this due time it is the one whose turn it is. */
bool plan_is_turn_of(const json_t *reports, const char *node, const struct backup_conf *conf, uint64_t now_s);
/* Returns the names of the node's scheduled backups that `keep` newer scheduled ones have replaced. The
 * newest one that lacks no node is not among them. */
json_t *plan_surplus(const json_t *reports, const char *node, const struct backup_conf *conf, uint64_t now_s);
/* Returns the rows of all nodes, the newest first. */
json_t *plan_rows(const json_t *reports);

#endif
