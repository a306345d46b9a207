/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MESH_OWN_STORE_H
#define COVEY_MESH_OWN_STORE_H

/* This node's store before its witnesses (node/core/roam/runs.h). The node tells its peers how far the store
 * has come, waits for their verdict after a start, and starts again if the store is outdated. */

#include "node/mesh/mesh_i.h"

/* Begins the wait for a verdict. Call it after peers_recall(). */
void own_store_init(struct mesh *m);
void own_store_tick(struct mesh *m);
/* Tells the peer a new position, ahead of the frames that wait for it. */
void own_store_tell(struct mesh *m, struct peer *p);
void own_store_on_link(struct mesh *m, struct peer *p);
/* A peer has refused this node, because it has heard of this run. */
void own_store_on_refusal(struct mesh *m, struct bytes run);

#endif
