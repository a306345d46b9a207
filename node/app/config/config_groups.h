/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CONFIG_GROUPS_H
#define COVEY_APP_CONFIG_GROUPS_H

/* The records under `shared_groups`: the settings of shared subscriptions, by share name. */

#include "node/app/config/config.h"
#include "node/schema/schema_check.h"

struct schema config_group_schema(void);
/* Reports the problems of conf->shared_groups, and makes conf->groups of its valid records. */
void config_groups_read(struct config *conf, struct schema_report *report);

#endif
