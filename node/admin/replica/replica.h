/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_REPLICA_H
#define COVEY_ADMIN_API_REPLICA_H

/* Runs the engine of the shared tables (node/tables/tables.h) on the admin thread: it gives the engine the
 * time and the links, carries its requests (peers.h), and acts on its events. */

#include "node/admin/env.h"
#include "node/tables/tables.h"

struct api;
struct replica;

/* The API has its tables and its peers, and outlives the replica. */
struct replica *replica_new(struct api *api);
/* Nobody waits any longer, nobody is told any more. After peers_stop(); NULL is fine. */
void replica_stop(struct replica *r);
void replica_free(struct replica *r); /* stopped; NULL is fine */

/* A link to another node is up: both compare what they have at once. */
void replica_look(struct replica *r);

/* Tells the others; takes the item. True: done(arg) is called in a later turn of the loop, when those that
 * can be reached have it, or after TABLES_WAIT_MS. False: there is nobody to wait for. done may be NULL. r
 * may be NULL. */
bool replica_tell(struct replica *r, json_t *item, void (*done)(void *arg), void *arg);
/* replica_tell() for an array, which it takes; ctx is the replica. With more than TABLES_ITEMS_MAX items the
 * other nodes only learn that there is something to fetch, and nobody waits for them. */
bool replica_tell_all(void *ctx, json_t *items, void (*done)(void *arg), void *arg);

/* Compares digests with all nodes now: a table has changed without replica_tell(). r may be NULL. */
void replica_compare(struct replica *r);

/* Sends an empty item behind all changes so far, bans included, so that replica_peer_state() is up to date.
 * done and the result are as for replica_tell(). */
bool replica_probe(struct replica *r, void (*done)(void *arg), void *arg);
enum tables_peer_state replica_peer_state(const struct replica *r, const char *name);

/* Whether a member has just started, and its peers may yet tell it of deleted accounts. r may be NULL. */
bool replica_may_be_behind(const struct replica *r);
/* Does this node know the logins of the others? Not for a moment after its start. r may be NULL. */
bool replica_has_heard(struct replica *r);
/* Like replica_has_heard(), but a node with a new disk waits for its seeds without a time limit. */
bool replica_knows_users(struct replica *r);

/* Returns the answer to a request of another node and sets *status. NULL: the request is not about the shared
 * tables. */
json_t *replica_serve(struct replica *r, const json_t *request, int *status);
/* Calls done when the items merged so far are in force on this node, perhaps before it returns. */
void replica_when_in_force(const struct replica *r, void (*done)(void *arg), void *arg);

#endif
