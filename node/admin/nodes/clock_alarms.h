/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_CLOCK_ALARMS_H
#define COVEY_ADMIN_CLOCK_ALARMS_H

/* The alarms about the machines' clocks. */

#include "node/admin/module.h"

struct mesh_info;

extern const struct alarm_help clock_alarms[];
/* info is NULL without a cluster. */
void clock_alarms_check(struct admin_env *env, uint64_t wall_ms, const struct mesh_info *info);

#endif
