/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_ACCOUNTS_H
#define COVEY_ADMIN_API_ACCOUNTS_H

/* The users of the API and its keys: in memory, in the store, and the same on all nodes
 * (account_table.h has the records, and which of two wins; replica.h tells the others). */

#include "node/admin/env.h"
#include "node/admin/accounts/account_new.h"
#include "node/admin/accounts/account_table.h"
#include "node/admin/replica/change.h"

struct accounts;

/* Reads them. A node with HTTP and no user makes the first one (first_user.h). Before the loop runs. */
struct accounts *accounts_new(struct admin_env *env, struct offload *offload);
void accounts_free(struct accounts *a); /* NULL is fine; after the offload */
/* Of two first users, the older one stays. This makes the node's own one new, so that it gives way to that of
 * a cluster which the node is about to join. */
void accounts_first_user_renew(struct accounts *a);

/* {name: record}, borrowed. */
const json_t *accounts_all(const struct accounts *a, enum account_kind kind);
/* Borrowed; NULL: there is none. */
const json_t *account_find(const struct accounts *a, enum account_kind kind, const char *name);
/* Puts the record, which is taken and gets its stamp, or deletes it (NULL); it is true from now on, and taken
 * back when it cannot be stored. done is called in the loop when it is stored and the nodes that can be
 * reached have it, or when it is not. */
void account_put(struct accounts *a, enum account_kind kind, const char *name, json_t *record,
                 void (*done)(void *arg, enum err result), void *arg);

/* Is this user the only administrator? */
bool accounts_last_admin_is(const struct accounts *a, const json_t *user);

/* ---- other nodes ---------------------------------------------------------------------------------- */

/* Who is told of each change (change.h). */
void accounts_teller_set(struct accounts *a, change_teller_fn *tell, void *ctx);
/* fn gets the table now, and again whenever something of it may have changed. */
void accounts_watch(struct accounts *a, void (*fn)(void *ctx, const struct account_table *t), void *ctx);
/* Items of another node; what is no account, or not whole, is passed over. */
void accounts_merge(struct accounts *a, const json_t *items);
/* Drops all of them, and says which: the node takes those of the cluster that it has joined
 * (node/tables/identity.c). */
void accounts_forget(struct accounts *a);
const struct account_table *accounts_table(const struct accounts *a);

/* ---- export and import ---------------------------------------------------------------------------- */

/* A batch of account_restore() has been stored. */
void accounts_read_again(struct accounts *a);

#endif
