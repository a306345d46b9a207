/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_MONITOR_H
#define COVEY_ADMIN_API_MONITOR_H

/* Rates and counts of this node. Every SAMPLES_INTERVAL_MS, when the wall clock shows a multiple of it, a
 * sample goes to each node. */

#include "node/admin/kit/json.h"

struct admin_env;
struct samples;
struct monitor;
struct replica;

/* replica NULL: there are no other nodes. */
struct monitor *monitor_new(struct admin_env *env, struct samples *samples, struct replica *replica);
void monitor_free(struct monitor *m); /* NULL is fine */

/* Rates a second over the last five to fifteen seconds, and counts. */
json_t *monitor_current(struct monitor *m);

#endif
