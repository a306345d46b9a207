/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BANS_CHANGE_H
#define COVEY_CORE_BANS_CHANGE_H

/* How a change of a ban (node/rights/bans.h) reaches all who have the table, and the clients whom it is
 * about.
 *
 *     ctl, flapping detection --> shard 0 --> its store
 *     other nodes (BANS) ------->         --> the other shards
 *                                         --> other nodes, when the change was made here */

#include "node/rights/bans.h"
#include "proto/base/err.h"

struct ban_changes;
struct conn;
struct connect;
struct node;
struct session;
struct shard;
struct store_batch;

/* A CONNECT: RC_BANNED and logged, or not. Before any work of authentication, and again when that has given
 * the client another user name. */
bool ban_stops(struct conn *c, const struct connect *k);
/* Returns true if the session's client is banned, so that its will is not published. */
bool ban_stops_will(const struct session *s);
/* Disconnects the client of an open connection if it is banned. */
void ban_check(struct conn *c);
/* Disconnects the clients that these new bans are about. */
void bans_enforce(struct shard *sh, const struct rpc_bans *m);

/* Validates b->who, and rewrites an address into `text` in the form in which it is compared. False: why (of n
 * bytes) says what is wrong. Any thread. */
bool ban_validate(struct rpc_ban *b, char text[IP_TEXT_N], char *why, size_t n);
/* Sets a ban or changes it; as, who, by, reason and until_ms are the caller's. On shard 0. False: not a valid
 * one, or too many; why (of n bytes) says it. The table has it at once, the other shards within a turn; who
 * waits for the next commit (persist.h) knows that it is stored, and after a failure that is tried again. */
bool ban_add(struct shard *sh, const struct rpc_ban *b, char *why, size_t n);
/* Lifts it. False: there is none. On shard 0. */
bool ban_del(struct shard *sh, enum rpc_ban_as as, struct bytes who);
/* Appends bans that are on as one BANS message, a few hundred from *place (0 at first) on, which moves.
 * False: that was all. Any shard. */
bool bans_list(struct shard *sh, uint32_t *place, struct rpc_buf *out);
/* How often a lifted ban has lost against one that the lifting node did not know of. Any thread. */
uint64_t bans_conflicts(const struct node *n);
/* Once a tick. */
void bans_tick(struct shard *sh);
void ban_changes_fini(struct ban_changes *c);

/* Changes between shards, and between shard 0 and the cluster thread (MAIL_BANS). */
struct ban_mail {
    struct ban_mail *next; /* while it waits */
    struct node_id to;     /* for one peer, while `life` of it lasts; zero: for all */
    uint32_t life;
    uint32_t n;
    uint8_t body[]; /* Bans */
};
struct ban_mail *ban_mail_new(struct bytes body);
/* A mail for a shard. It is pending until that shard has applied it. Both functions run on any thread. */
struct ban_mail *ban_mail_for_shard(const struct node *n, struct bytes body);
bool bans_are_pending(const struct node *n);
/* Takes m, which is from ban_mail_for_shard(). */
void bans_arrive(struct shard *sh, struct ban_mail *m);

enum { BANS_PIECE_MAX = 500 };
/* On shard 0: everything, tombstones too, goes to the cluster thread for the peer in arg, a struct ban_mail
 * without body, which it takes. Only the last piece has fewer than BANS_PIECE_MAX. */
void bans_tell_all(struct shard *sh, void *arg);

/* A node that joins a cluster brings no bans that it has made before, and no more do the nodes of a cluster
 * that joins another one. Whose count is found out when a link is there (node/tables/identity.c).
 * bans_hold(), before the shards run, and bans_on_stranger(), when a node is linked that this one has never
 * met: nothing goes between this node and others until bans_let_go() is called on shard 0, or
 * BANS_HOLD_MS after there was something to be said. */
enum { BANS_HOLD_MS = 5000 };
void bans_hold(struct node *n);
void bans_on_stranger(struct shard *sh, void *unused);
void bans_let_go(struct shard *sh, void *unused);
void bans_leave_out(struct shard *sh, void *unused); /* drops those that are here, and says which */

/* Puts the record of a ban into a batch. */
void ban_store(struct store_batch *batch, const struct rpc_ban *b);
/* The stamp in such a record; 0 if it cannot be read. */
uint64_t ban_stored_stamp(struct bytes value);
/* Puts the records of all bans of the shard into `batch`, a struct store_batch. */
void bans_store_all(struct shard *sh, void *batch);
/* Reads the store into all shards. Before they start. */
MUST_USE enum err bans_load(struct node *n);

/* Applies a correction of the downtime: the own time has gone back by step_ms, and bans from before the
 * node's start are aged_ms older. */
void bans_correct(struct shard *sh, uint64_t step_ms, int64_t aged_ms);

#endif
