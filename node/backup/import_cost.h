/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_IMPORT_COST_H
#define COVEY_BACKUP_IMPORT_COST_H

/* The dry run of an import: gathers what the file would change, and counts its cost on all nodes. */

#include "node/admin/command/dump.h"
#include "node/admin/settings/setting_import.h"

struct import_cost;

struct import_cost *import_cost_new(struct admin_env *env);
/* Takes note of a checked entry, whose secrets are open. */
void import_cost_add(struct import_cost *i, enum dump_type type, struct bytes entry);
/* Begins to count, with the settings that the import would take. */
void import_cost_begin(struct import_cost *i, const struct setting_import *settings);
/* Appends the lines of the cost. Returns false, and does nothing, while a node has yet to answer. */
bool import_cost_put(const struct import_cost *i, bool as_json, struct text *out);
void import_cost_free(struct import_cost *i); /* also while it counts; NULL is fine */

#endif
