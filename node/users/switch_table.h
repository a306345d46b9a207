/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_SWITCH_TABLE_H
#define COVEY_USERS_SWITCH_TABLE_H

/* The switches of switch_file.h as a table that all nodes have (replica/change.h). After each change the
 * table writes that file and reloads the configuration. Admin thread only.
 *
 *     {"kind": "switch", "name", "on": stamp of the latest turning on, "off": the latest "on" undone}
 *
 * A switch is on while "on" is the greater one, and a merge takes the maximum of each. So turning a switch
 * off does not undo a later turning on that it did not know of.
 *
 * The item that announces an edit also has "change" and "edit": the id of its change, and a stamp.
 *
 * The items are in no digest: 0.1.0 ignores them, and its digests would differ for ever. Instead, every
 * request and answer of the engine has all of them. */

#include "node/admin/replica/change.h"
#include "node/tables/table.h"
#include "node/users/switch_file.h"

struct admin_env;
struct device_change;
struct switch_table;

/* Reads the store. The caller calls switch_table_apply() once the configuration can be reloaded. */
struct switch_table *switch_table_new(struct admin_env *env, struct offload *offload);
void switch_table_free(struct switch_table *t); /* NULL is fine; after the offload */
void switch_table_teller_set(struct switch_table *t, change_teller_fn *tell, void *ctx);
/* Writes the file and reloads the configuration, if the file differs from the table. Does nothing
 * once the table has been taken out of the env, when the node stops. */
void switch_table_apply(struct switch_table *t);

bool switch_is_on(const struct admin_env *env, enum device_switch s);
/* Differs after each turning; 0: the switch was never on. */
uint64_t switch_version(const struct admin_env *env, enum device_switch s);
/* done is called as for change_submit(). A dry run only adds the switch to its candidate. */
void switch_turn(struct switch_table *t, struct device_change *change, enum device_switch s, bool is_on,
                 void (*done)(void *arg, enum err result), void *arg);

/* Puts all records into the batch. */
void switch_table_store_all(const struct switch_table *t, struct store_batch *batch);
struct table switch_table_shared(struct switch_table *t);

/* Adds a record that turns the switch on to the batch of an import. Any thread. */
void switch_restore(struct store_batch *batch, enum device_switch s, uint64_t stamp);
/* Call when such a batch has been stored. */
void switch_table_load_imported(struct switch_table *t, struct device_change *change);

#endif
