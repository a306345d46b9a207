/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_DAMAGE_H
#define COVEY_DAMAGE_H

/* The one place that decides what follows from damage of the node's own store. Readers only skip a damaged
 * record, and the store notes it (storage/damage.h).
 *
 *     noted --> listed, with the alarm --+-- a whole copy is stored again (damage_repair.h) --+--> deleted
 *                                        +-- an operator drops it ----------------------------+
 *
 * A listed record that may restrict access, and that was not loaded, closes the node: it refuses all clients,
 * or all calls of the HTTP API, or both. Admin thread only. The functions that look accept NULL. */

#include "node/admin/env.h"

#define DAMAGE_BACKUP_FAILURE "its store is damaged; see covey ctl storage damage"
#define DAMAGE_BACKUP_NOTE    "The backup may lack what covey ctl storage damage lists.\n"

/* Reads all records that may restrict access. Before the API loads its tables. */
struct damage *damage_new(struct admin_env *env);
/* All tables are loaded. Before the node accepts clients. */
void damage_start(struct damage *d);
/* Before the API ends. NULL is fine. */
void damage_free(struct damage *d);
/* Once a second, after the alarms have been judged. */
void damage_tick(struct damage *d);

/* The node has all records of this peer, which lacks none itself. is_last_peer: the same holds for all
 * others. */
struct node_id;
void damage_on_tables(struct damage *d, const struct node_id *peer, bool is_last_peer);

/* Returns the number of listed records and tables with damaged pages, with those that have just been noted.
 */
uint32_t damage_count(struct damage *d);
/* Returns true if the store may lack a record that restricts access, even if memory has it. */
bool damage_restricts(struct damage *d);
/* Returns a new array of rows for the API; NULL if the store cannot be read. */
struct json_t *damage_rows(struct damage *d);

struct damage_drop {
    bool is_under_way;
    enum err result;
    uint32_t records; /* that have left the list */
};
/* Deletes the listed records, and accepts their loss. Those of a table with damaged pages stay. */
void damage_drop_begin(struct damage *d);
const struct damage_drop *damage_last_drop(const struct damage *d);

#endif
