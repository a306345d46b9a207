/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_ACCOUNT_TABLE_H
#define COVEY_ADMIN_API_ACCOUNT_TABLE_H

/* What people have made by the API and all nodes have, by name: users, API keys, rules, connectors, actions,
 * sources.
 * Two versions of a record are merged (account_merge.h); the one that ranks higher is the later one.
 * A record that was deleted leaves a tombstone, {"gone": true, "stamp", "node"}, so
 * that a node which was away does not bring it back; tombstones stay until there are too many of them, and
 * then the oldest go.
 *
 * user: {"hash": Argon2id, "role", "description", "must_change", "created_at" (ms),
 *        "since": stamp of its password, which logins go by,
 *        "first": made by a first start; "salt": what the password of that was made from,
 *        "username": only of a first user with a configured password; the name by which it logs in,
 *        "admin_until": stamp of the change since which an administrator is none; with it a tombstone has
 *        "was": the record of that user, an administrator}
 * key:  {"api_key", "hash": of the secret, "role", "desc", "enable", "expired_at" (ms, 0: never),
 *        "created_at"}
 * rule, connector, action, source: as the API takes them (node/rules/admin), without id
 * all: {"stamp" (node/kit/hlc.h), "node" (a number for this life of the node that made the change)}
 *
 * The user of a first start ranks below what anybody has done, and of two the older one ranks higher: three
 * nodes that start at once agree on one, and a node that comes later on that of the others.
 * Its record is always kept as "admin", so nodes with different dashboard.default_username agree too.
 *
 * Two changes that each leave an administrator can leave none together, when both sides of a partition make
 * one. Then the administrator who was lost last is taken back: of all that are known the one with the highest
 * admin_until (then stamp, node, name), a tombstone's from its "was". That follows from the records alone, so
 * all nodes come to the same one, whatever came first; and it is over when there is another. */

#include "node/admin/accounts/account_merge.h"

enum account_kind {
    ACCOUNT_USER,
    ACCOUNT_KEY,
    ACCOUNT_RULE,
    ACCOUNT_CONNECTOR,
    ACCOUNT_ACTION,
    ACCOUNT_SOURCE,
    ACCOUNT_KINDS
};
enum { ACCOUNT_NAME_MAX = 64, ACCOUNT_TOMBSTONES_MAX = 10000 /* of each kind */, ACCOUNT_DIGEST_N = 33 };

struct account_table {
    json_t *all[ACCOUNT_KINDS];             /* name -> record */
    json_t *gone[ACCOUNT_KINDS];            /* name -> tombstone */
    json_t *lineages[ACCOUNT_KINDS];        /* name -> lineage of the record or tombstone, if it has one */
    json_t *users;                          /* all users, with the one who was taken back */
    char saved[ACCOUNT_NAME_MAX + 1];       /* that one's name; "": there is an administrator without that */
    uint8_t gone_sum[ACCOUNT_DIGEST_N / 2]; /* the tombstones' part of the digest */
};
void account_table_init(struct account_table *t);
void account_table_fini(struct account_table *t);

/* "user", "key", .. */
const char *account_kind_name(enum account_kind kind);
/* False: neither of them. */
bool account_kind_parse(enum account_kind *out, const char *name);
/* What the keys of its records begin with in STORE_META; what those of its tombstones begin with, which older
 * versions of the program do not look at. */
const char *account_prefix(enum account_kind kind);
const char *account_gone_prefix(enum account_kind kind);

bool account_is_gone(const json_t *record);
/* Has it the fields that it cannot be without, and a stamp that a clock can come to? Tombstones too. */
bool account_is_whole(enum account_kind kind, const json_t *record);
/* Is it one of an export, of something that there is? */
bool account_is_sound(enum account_kind kind, struct bytes name, struct bytes record);
json_t *account_tombstone(uint64_t stamp, uint64_t node);

bool account_is_admin(const json_t *user);
/* What a user that was changed, or its tombstone, has to say of the one before: of a name that has been an
 * administrator, until when. NULL: there was none. */
void account_past_keep(json_t *user, const json_t *before);

/* What is known of the name, a tombstone too; borrowed. NULL: nothing. */
const json_t *account_table_get(const struct account_table *t, enum account_kind kind, const char *name);
/* The record with its lineage; both are borrowed, and may be NULL. */
struct account_version account_table_version(const struct account_table *t, enum account_kind kind,
                                             const char *name);
/* Puts it, whatever is there; without a record, forgets the name. Takes both references. */
void account_table_put(struct account_table *t, enum account_kind kind, const char *name,
                       struct account_version v);
/* Returns true if the table has no version of the record that ranks as high. */
bool account_table_is_behind(const struct account_table *t, enum account_kind kind, const char *name,
                             const json_t *record);
/* Merges a version, which is borrowed, with what is there. */
struct merge_effect account_table_merge(struct account_table *t, enum account_kind kind, const char *name,
                                        struct account_version v);
/* Where there are more tombstones than may be: forgets the oldest, whose name is in out. */
bool account_table_trim(struct account_table *t, enum account_kind kind, char out[ACCOUNT_NAME_MAX + 1]);
/* After changes: sees whether an administrator has to be taken back. Until then users and saved are of
 * before. */
void account_table_settle(struct account_table *t);
/* {name: record} as they are now; borrowed until the next change. */
const json_t *account_table_now(const struct account_table *t, enum account_kind kind);
/* Returns the user of a first start while it is unchanged, or NULL. Borrowed. */
json_t *account_table_first(const struct account_table *t);
/* Returns the "username" of a first user with a configured password; NULL for any other record, and for NULL.
 */
const char *account_configured_name(const json_t *user);
/* Removes the fields that make a record the user of a first start. */
void account_first_fields_del(json_t *user);
/* The user of a first start, while there is another user: it is of no use any more. */
bool account_table_first_is_over(const struct account_table *t);

/* [{"kind", "name", "record", "history"}], tombstones too. */
json_t *account_item(enum account_kind kind, const char *name, struct account_version v);
/* The version in an item; borrowed. */
struct account_version account_item_version(const json_t *item);
void account_table_items(const struct account_table *t, json_t *out);
/* Writes a digest of the records, in hex. Lineages are not in it: earlier releases have none. */
void account_table_digest(const struct account_table *t, char out[ACCOUNT_DIGEST_N]);

#endif
