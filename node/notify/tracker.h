/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_NOTIFY_TRACKER_H
#define COVEY_NOTIFY_TRACKER_H

/* Decides which notifications one web hook is owed. Each node runs a tracker on the problems of all nodes,
 * and compares them with the receipts (decision 160). No I/O and no clock. */

#include "node/tables/json_fields.h"

struct tracker;

struct tracker_view {
    json_t *problems; /* problems.h */
    json_t *nodes;    /* {name: the monotonic time since which it answers, or false}, of all members */
    const json_t *receipts;
    int64_t now_ms, wall_ms;
    int64_t delay_ms;   /* a problem counts when it has lasted this long, and so does its end */
    int64_t restart_ms; /* how long a node may be stopped, and how long it may then catch up */
};

struct tracker *tracker_new(const char *hook);
void tracker_free(struct tracker *t);
void tracker_observe(struct tracker *t, const struct tracker_view *v);
/* Call it when this node has stalled. A problem, or its absence, has not lasted while nobody looked. */
void tracker_on_stall(struct tracker *t, int64_t stalled_ms);

/* Counts the notifications that the last observation has found due, unless another node has sent them since.
 */
uint32_t tracker_due_count(const struct tracker *t, const json_t *receipts);
/* Returns one of them, or NULL. It has the form of a receipt, and stays due until it is merged into the
 * receipts. The notifications take turns, so one that the hook refuses blocks no other. */
json_t *tracker_next(struct tracker *t, const json_t *receipts, int64_t wall_ms);

#endif
