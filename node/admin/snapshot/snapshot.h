/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SNAPSHOT_SNAPSHOT_H
#define COVEY_ADMIN_SNAPSHOT_SNAPSHOT_H

/* Carries a node's past alarms, the counts of its rules and its journal over a restart, in two JSON files of
 * the data directory. `snapshot` has alarms and counts. That file is written at a stop, and every five
 * minutes if they have changed. `journal` is written only at a stop, and is deleted when it has been read. A
 * damaged file, or a damaged entry, is left out. Admin thread only, while the workers run. */

#include "node/admin/env.h"
#include "node/admin/kit/json.h"

struct snapshot;

/* Restores what the files have. */
struct snapshot *snapshot_new(struct admin_env *env);
/* Writes both files. Accepts NULL. */
void snapshot_free(struct snapshot *s);

/* ---- journal_file.c ---- */

/* Returns the latest records of all workers as an array, the oldest first. */
json_t *journal_to_json(struct admin_env *env);
void journal_from_json(struct admin_env *env, const json_t *rows);

#endif
