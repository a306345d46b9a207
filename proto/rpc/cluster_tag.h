/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PROTO_RPC_CLUSTER_TAG_H
#define COVEY_PROTO_RPC_CLUSTER_TAG_H

/* The identity of a node's cluster, as it is sent in greetings and in gossip. */

#include <stdint.h>

struct cluster_tag {
    uint64_t id;       /* 0: the node knows of no founding */
    bool has_sessions; /* the cluster has stored a persistent session at some time */
};

static inline bool cluster_tags_differ(struct cluster_tag a, struct cluster_tag b)
{
    return a.id && b.id && a.id != b.id;
}

#endif
