/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SETTING_STATUS_H
#define COVEY_ADMIN_SETTINGS_SETTING_STATUS_H

/* The status of the cluster settings on this node. */

#include "node/admin/env.h"
#include "node/admin/kit/json.h"
#include "node/admin/settings/setting_table.h"

#define SETTING_STATUSES "in_force|overridden|unused|failed"

extern const struct alarm_help setting_alarms[];

/* Writes the key of a listener's section, "listeners.tcp.lab" for the id "tcp:lab", and returns it. */
const char *setting_listener_key(char out[SETTING_KEY_MAX + 1], const char *id);
/* Returns the stored value of a key that is set, as it may be shown. */
const char *setting_shown(const json_t *state);
/* Returns [{"key", "node", "value", "status", "reason"}], with a row for each key that is set, and for each
 * key that is unset but still in force. */
json_t *setting_status_rows(const struct admin_env *env);
/* Raises an alarm for each setting that has failed. */
void setting_alarms_check(struct admin_env *env, uint64_t wall_ms);
/* Finds a listener that waits for its address: that of the section, or any if `key` is NULL. */
bool setting_unbound_find(const struct admin_env *env, const char *key, struct io_listener_info *l);

#endif
