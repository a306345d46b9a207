/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_NODES_QUORUM_H
#define COVEY_ADMIN_NODES_QUORUM_H

/* These functions judge whether the partitions would keep their quorums without some nodes. No I/O. */

#include "node/admin/kit/json.h"
#include "node/core/partition/status.h"

/* Whether a partition would lack a quorum of up-to-date replicas without this node, and without the nodes
 * that are keys of the object `leaving`. NULL stands for all other nodes. Unless `awaited` is NULL, that
 * sorted array gets the names of the other nodes that such partitions miss. */
bool quorum_needs_node(const struct replication_status *s, const json_t *leaving, json_t *awaited);

/* Returns the rows of GET /cluster/zones. `zones` is {node: zone}, with "" for a node without one. It lacks
 * the nodes whose zones are unknown. */
json_t *quorum_zones(const struct replication_status *s, json_t *zones);

/* Whether the sessions would survive the loss of any one node, and why not: `verdict` of GET /cluster. s is
 * NULL for a node without a cluster. */
json_t *quorum_verdict(const struct replication_status *s);
#define QUORUM_REASONS "safe|single_node|two_nodes|node_down|catching_up|no_quorum|lost|waiting|upgrading"

#endif
