/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_HISTORY_ROWS_H
#define COVEY_HISTORY_ROWS_H

/* Histories as rows of the API. Every node has the definitions and its own readers, and one node runs each
 * history. */

#include "node/admin/env.h"
#include "node/admin/kit/json.h"

#define HISTORY_KEY_PREFIX "histories."

/* Returns {NAME: row} of the histories that this node runs, has trimmed or has readers of. A row of the first
 * kind has "state", an enum history_state. */
json_t *history_rows_local(const struct admin_env *env);
/* Returns {NAME: row of the API}. `parts` are the answers of the nodes with their history_rows_local(). */
json_t *history_rows_merge(const struct admin_env *env, const json_t *parts);
/* Returns the section of the history's cluster setting, or NULL. */
json_t *history_section(const struct admin_env *env, const char *name);

#endif
