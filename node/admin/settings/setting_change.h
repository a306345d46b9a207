/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SETTING_CHANGE_H
#define COVEY_ADMIN_SETTINGS_SETTING_CHANGE_H

/* The steps of a call that changes a cluster setting: check it, try its server, count its cost, store it, and
 * ask the nodes whether it is in force. With `dry_run` in its query, the call answers in place of storing. */

#include "node/admin/api_call.h"

struct call;

/* The shape of the answer to a change of a setting, and that of each row of its `not_in_force`. */
extern const struct api_shape setting_outcome_shape, setting_status_shape;

/* Answers the call, now or later. Takes the state (setting_table.h). */
void setting_change(struct api_call *c, const char *key, json_t *state);
/* Like setting_change(), but for some keys of a section: a node that overrides only others follows the
 * change. `part` has these keys and then NULL, and outlives the call. */
void setting_change_part(struct api_call *c, const char *key, json_t *state, const char *const *part);
/* Returns the state for the section in the `value` of the call's body. NULL: the call has failed. */
json_t *setting_section_of_call(struct api_call *c, const char *key);
/* Returns that section with its secrets, if it passes the checks of a change, which keep secrets and files
 * from other addresses. NULL: the call has failed. */
json_t *setting_section_to_test(struct api_call *c, const char *key);
/* Prints the answer for a command. */
void setting_outcome_put(struct call *c, const json_t *answer);
/* Prints the answer of a dry run, for a command whose first argument names the setting. */
void setting_dry_run_put(struct call *c, const struct api_call *result);

/* Returns the version of a key or a section (node/admin/replica/version.h). */
struct setting_table;
uint64_t setting_version(const struct setting_table *t, const char *key);

#endif
