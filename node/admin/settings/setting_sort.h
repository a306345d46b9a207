/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SETTING_SORT_H
#define COVEY_ADMIN_SETTINGS_SETTING_SORT_H

/* Finds the cluster settings that work together, for an import and for a node that cannot use all. */

#include "node/admin/kit/json.h"

/* Returns the first fault of these settings as a new string, or NULL. */
typedef json_t *settings_try_fn(const void *ctx, json_t *settings);

/* Sorts {KEY: value} into `taken`, and into `faults` as {KEY: why}. The earlier of two conflicting values is
 * taken. */
void settings_sort_out(const json_t *values, settings_try_fn *try, const void *ctx, json_t *taken,
                       json_t *faults);

#endif
