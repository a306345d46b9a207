/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_HOME_H
#define COVEY_ADMIN_API_HOME_H

/* The cluster to which this node's users, keys and bans belong. Nodes that were together merge what they have
 * (account_table.h). A node that joins a cluster in which it has never been brings nothing: it takes what is
 * there.
 *
 * A cluster is known by the user of its first start, on whom its nodes agree, also when that user has gone;
 * and whoever shares a record was together. Of two clusters the one counts where somebody has chosen users;
 * then the one that has more nodes; then the one whose node has run for longer.
 *
 *     {"id", "first": it has the first user only, "nodes": that have it, "started_at": ms}  */

#include "node/admin/accounts.h"

struct home;

enum home_rank {
    HOME_SAME,   /* or a node of an older version, which names none */
    HOME_OURS,   /* this node's cluster wins */
    HOME_THEIRS, /* the peer's cluster wins */
};

struct home *home_new(struct admin_env *env, struct accounts *accounts);
void home_free(struct home *h); /* NULL is fine */
/* Notes the id of the first user. Call regularly, so that the id is known once that user has gone. */
void home_look(struct home *h);
/* Sets the number of nodes in this cluster, this one included. 0: this node is an empty newcomer, and ranks
 * below any other. */
void home_nodes_set(struct home *h, uint32_t nodes);
json_t *home_item(struct home *h);

/* said: a request or answer of another node (replica.h), with its "home". */
enum home_rank home_rank(struct home *h, const json_t *said);
/* Does their cluster count, and has this node never been in it? Where somebody has chosen users here, only an
 * answer with all items can tell. Before home_meet(). */
bool home_is_guest(struct home *h, const json_t *said);
/* Call for a guest before it drops anything: saves its records (left_out.h). False: it must keep them. */
bool home_save_own(struct home *h, const json_t *said);
/* Before its items are taken; false: they are not for us. When its cluster counts and all its items are
 * there, ours are dropped, and so are our bans. */
enum home_items { HOME_ITEMS_SOME, HOME_ITEMS_ALL };
bool home_meet(struct home *h, const json_t *said, enum home_items items);

#endif
