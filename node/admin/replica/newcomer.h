/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_NEWCOMER_H
#define COVEY_ADMIN_REPLICA_NEWCOMER_H

/* A newcomer is a node that checks clients against the shared users or ACL entries, and has never had all of
 * them. Silence cannot tell a new cluster from one that is out of reach, so no time limit ends its wait. The
 * wait ends when the node has the records of a peer that is no newcomer, or when all seeds and members have
 * answered as newcomers: then the cluster is new.
 *
 * A node is a newcomer if it starts without records and without members, or begins to fill its registry. A
 * mark in the store keeps the state over restarts. */

#include "node/admin/replica/others.h"

struct admin_env;

struct newcomer {
    bool is_new;
    bool is_marked;
    bool has_warned;
};

void newcomer_init(struct newcomer *n, struct admin_env *env, const struct devices *d);
/* Call when the registry begins to fill, before any fetched record is stored. */
void newcomer_begin(struct newcomer *n, struct admin_env *env, const struct devices *d);
/* Call when the node would otherwise stop waiting. Ends the state if it may; true: the node has to go on
 * waiting. */
bool newcomer_waits(struct newcomer *n, struct admin_env *env, const struct list *others);
/* Returns the number of other nodes that the seeds or the membership name. */
uint32_t newcomer_nodes_expected(const struct cluster_view_ops *view);

#endif
