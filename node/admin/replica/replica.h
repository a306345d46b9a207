/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_REPLICA_H
#define COVEY_ADMIN_API_REPLICA_H

/* Users, API keys, logins and wrong passwords, the same on all nodes: what one node changes it tells each of
 * the others at once, by calls between the admin threads (peers.h). When a link is new, and now and then
 * besides, two nodes compare digests, and where they differ each gets all that the other has. Which of two
 * changes wins is decided where they meet (account_table.h, tokens.h), so the order does not matter.
 *
 *     {"replica": {"items": [...], "digest": of all that the asker has; not there: nothing is asked for}}
 *     {"status": 200, "answer": {"digest": ..., "items": all, where the digests differ}}
 *
 * Both may have "devices": users and rules of devices, a part at a time (devices/device_sync.h).
 * Both have "switches": all items of switches/switch_table.h.
 * Both have "home" besides: what a node has made before it was in this cluster is not taken (home.h).
 * The answer of a node that still waits for the cluster's records has "newcomer": true (newcomer.h).
 *
 * A node of an older version, or without the API, answers otherwise; it is left alone for longer and longer.
 */

#include "node/admin/peers.h"
#include "node/admin/replica/items.h"

struct replica;

enum {
    REPLICA_WAIT_MS = 4000,     /* a change waits so long for the other nodes: see peers.h */
    REPLICA_COMPARE_MS = 30000, /* between two comparisons with a node */
    REPLICA_HEAR_MS = 10000,    /* after its start a node waits so long for the others */
    REPLICA_BYTES_MAX = 64 * 1024,
    REPLICA_ITEMS_MAX = 1000, /* the most items that are sent one by one */
};

/* All of them outlive it. */
struct replica *replica_new(struct admin_env *env, struct peers *peers, const struct items_places *places);
/* Nobody waits any longer, nobody is told any more. After peers_stop(); NULL is fine. */
void replica_stop(struct replica *r);
void replica_free(struct replica *r); /* stopped; NULL is fine */

/* A link to another node is up: both compare what they have at once. */
void replica_look(struct replica *r);

/* Tells the others; takes the item. True: done(arg) is called in a later turn of the loop, when those that
 * can be reached have it, or after REPLICA_WAIT_MS. False: there is nobody to wait for. done may be NULL. r
 * may be NULL. */
bool replica_tell(struct replica *r, json_t *item, void (*done)(void *arg), void *arg);
/* replica_tell() for an array, which it takes; ctx is the replica. With more than REPLICA_ITEMS_MAX items the
 * other nodes only learn that there is something to fetch, and nobody waits for them. */
bool replica_tell_all(void *ctx, json_t *items, void (*done)(void *arg), void *arg);

/* Compares digests with all nodes now: a table has changed without replica_tell(). r may be NULL. */
void replica_compare(struct replica *r);

/* Sends an empty item behind all changes so far, bans included, so that replica_peer_state() is up to date.
 * done and the result are as for replica_tell(). */
bool replica_probe(struct replica *r, void (*done)(void *arg), void *arg);
enum replica_peer {
    REPLICA_PEER_CONFIRMED, /* the node has answered for all that it was told */
    REPLICA_PEER_ASKED,     /* the node's answer is still to come */
    REPLICA_PEER_SILENT,
    REPLICA_PEER_NO_TABLES, /* the node answers, but has no API or is too old */
};
enum replica_peer replica_peer_state(const struct replica *r, const char *name);

/* Does this node know the logins of the others? Not for a moment after its start. r may be NULL. */
bool replica_has_heard(struct replica *r);

/* A request of another node: {"items", "digest"}; the answer, as above. */
json_t *replica_serve(struct replica *r, const json_t *request);

#endif
