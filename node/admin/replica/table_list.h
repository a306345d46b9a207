/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_TABLE_LIST_H
#define COVEY_ADMIN_REPLICA_TABLE_LIST_H

/* The shared tables of a node, as the engine (node/tables/tables.h) takes them. */

#include "node/tables/tables.h"

struct api;

/* Fills conf->tables. The API outlives the engine. */
void table_list_fill(struct tables_conf *conf, struct api *api);

#endif
