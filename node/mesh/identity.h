/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MESH_IDENTITY_H
#define COVEY_MESH_IDENTITY_H

/* Whether a node that says HELLO may be linked: it is of this cluster, has the same partition key, and is
 * neither a clone nor started from an old disk. Where this node is the one that has to change, it starts
 * again (mesh_conf.restart). Decision 87 has the rules. */

#include "node/mesh/mesh_i.h"

void identity_init(struct mesh *m);
/* Adds the node's identity to a HELLO, and returns its body, in m->scratch. */
struct bytes identity_hello_put(struct mesh *m, struct rpc_hello h);
/* Stores what the node has learnt about its cluster. */
void identity_tick(struct mesh *m);

/* These three return why the peer is refused, or NULL. */
const char *identity_cluster_conflict(const struct wire *w, const struct rpc_hello *h);
/* The wire already has its version and features. */
const char *identity_release_conflict(const struct wire *w, const struct rpc_hello *h);
/* Leaves the body of a BYE for a refused peer in m->scratch. */
const char *identity_node_conflict(struct mesh *m, const struct rpc_hello *h);
/* A HELLO with this node's id. False: it is this node itself. */
bool identity_on_own_id(struct mesh *m, const struct rpc_hello *h);
void identity_on_bye(struct mesh *m, const struct rpc_bye *bye);

/* Whether the node is refused because another one has its id. */
bool identity_is_taken(const struct mesh *m);
/* Whether the node greets no peer any more: it is a clone, or about to get a new id. */
bool identity_is_void(const struct mesh *m);
bool identity_is_stranger(const struct mesh *m, const struct net_addr *at);
void identity_info(const struct mesh *m, struct mesh_info *out);

#endif
