/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_TABLE_LIST_H
#define COVEY_ADMIN_REPLICA_TABLE_LIST_H

/* The shared tables of a node, as the engine (node/tables/tables.h) takes them. */

#include "node/tables/tables.h"

struct api;
struct replica;

/* Fills conf->tables with the accounts, the logins, and the table of each module. The API outlives the
 * engine. */
void table_list_fill(struct tables_conf *conf, struct api *api, struct replica *r);

/* Returns true if the item has a name, and is of this kind. */
bool table_item_is(const json_t *item, const char *kind);

#endif
