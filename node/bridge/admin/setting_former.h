/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_ADMIN_SETTING_FORMER_H
#define COVEY_BRIDGE_ADMIN_SETTING_FORMER_H

/* The former topics in the cluster settings of bridges. A state has them as "former", beside its value. */

#include "node/admin/kit/json.h"

struct store;

/* Takes the next state of a bridge, and returns a copy that has its former topics. */
json_t *setting_former_add(json_t *state, const json_t *old, uint64_t stamp);
/* Returns {NAME: former topics} for {KEY: record}. */
json_t *setting_former_by_bridge(json_t *records);
/* Reads {NAME: former topics} from the store, since bridges start before the table of settings exists. */
json_t *setting_former_load(struct store *store);

#endif
