/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_SCHEDULE_H
#define COVEY_BACKUP_SCHEDULE_H

/* Makes a backup for each due time, deletes those that retention has replaced, and raises the alarms.
 *
 * Its only lasting state is the files. Each node asks all nodes for their reports, by a call of the API, and
 * decides by plan.h. A node whose turn it is first reports itself busy, and then asks again. So of two nodes
 * that would begin at once, at least one sees the other. */

#include "node/admin/kit/alarms.h"
#include "node/admin/kit/json.h"

struct api;
struct api_route;
struct archive;
struct schedule;

extern const struct alarm_help backup_alarms[];

/* `route` is answered by schedule_report() on each node. */
struct schedule *schedule_new(struct api *api, struct archive *archive, const struct api_route *route);
void schedule_free(struct schedule *s); /* after peers_stop() */
/* Once a second, between alarms_begin() and alarms_end(). */
void schedule_tick(struct schedule *s, uint64_t wall_ms);

/* This node's report: that of plan.h, and "status" for operators. */
json_t *schedule_report(struct schedule *s);
/* Returns the reports among the parts of a call, by node. */
json_t *schedule_reports_of(const json_t *parts);
/* The start of the newest backup that this node has heard of, also on a node that is down by now; 0: none. */
uint64_t schedule_last_s(const struct schedule *s, uint64_t now_s);
/* Its age, or the time since one was first wanted. False: there is no schedule and no maximum age. */
bool schedule_age_get(const struct schedule *s, uint64_t now_s, uint64_t *age_s);

#endif
