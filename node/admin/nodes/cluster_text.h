/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_NODES_CLUSTER_TEXT_H
#define COVEY_ADMIN_NODES_CLUSTER_TEXT_H

/* What a node believes about its cluster, as text for people and as JSON for programs. */

#include "node/admin/kit/json.h"
#include "node/admin/kit/text.h"
#include "node/mesh/mesh.h"

struct cluster_report {
    const char *node;                          /* name of this one */
    const char *cluster;                       /* its name */
    const struct mesh_info *info;              /* NULL: the node is alone */
    const struct replication_ops *replication; /* NULL: sessions are not replicated */
    uint64_t mono_ms;                          /* now, on both clocks */
    uint64_t wall_ms;
};

/* The first line is EMQX's; then what concerns all, a table with a line for each other node, and below each
 * line how the node came to be what it is. Words of other nodes are escaped. */
void cluster_text_put(struct text *out, const struct cluster_report *r);
/* EMQX's members, and ours. */
json_t *cluster_json(const struct cluster_report *r);

#endif
