/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MESH_PEER_STORES_H
#define COVEY_MESH_PEER_STORES_H

/* This node as the witness of other nodes' stores (node/core/roam/runs.h). It also remembers forgotten
 * members, because the same snapshot may be restored again. */

#include "node/mesh/mesh_i.h"

void peer_stores_init(struct mesh *m);
void peer_stores_fini(struct mesh *m);
void peer_stores_tick(struct mesh *m);
/* Takes the body of a PING, if that is a run. */
void peer_stores_hear(struct mesh *m, const struct peer *p, struct bytes body);
/* Stores all that has been heard. */
void peer_stores_save(struct mesh *m);
/* Returns the run that the sender's store lacks, or NULL. */
const struct node_run *peer_stores_judge(struct mesh *m, const struct rpc_hello *h);

#endif
