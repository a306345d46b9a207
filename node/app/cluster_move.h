/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLUSTER_MOVE_H
#define COVEY_APP_CLUSTER_MOVE_H

/* A node moves to another cluster while it starts: it sets its replicas aside, and takes the sessions that it
 * brings along into its own store. The importer replicates them later. One commit decides the move, and a
 * node that is killed after it finishes the move at its next start. */

#include "node/replication/io/replication.h"

/* Reads the node's cluster from its store. how: what the last run has asked for, or zeros. */
MUST_USE enum err cluster_move_run(struct cluster_id *out, struct store *store,
                                   const struct replication_conf *conf, const struct mesh_restart *how);

#endif
