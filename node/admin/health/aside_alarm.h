/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_ASIDE_ALARM_H
#define COVEY_ADMIN_ASIDE_ALARM_H

/* The alarm store_set_aside, for each folder of storage/aside.h, and the alarm partitions_rolled_back. */

#include "node/admin/env.h"

/* Once a second, between alarms_begin() and alarms_end(). Also deletes an unusable replicated store whose
 * space is needed, if a majority has all that it had. */
void aside_alarms_check(struct admin_env *env, uint64_t wall_ms);

#endif
