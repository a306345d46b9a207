/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_USER_SPOOL_H
#define COVEY_USERS_USER_SPOOL_H

/* The users of an import on disk, between their check and the store. An external merge sort orders them by
 * name in fixed memory: the registry takes names fast only in order, and duplicates become neighbours.
 *
 * The result is the file `devices-import` in the data directory. It appears whole or not at all, and so is
 * the point at which an import commits:
 *
 *     "COVEYUS1" | be64 stamp | be32 users | for each user, by name:
 *     be32 line | be16 length of the name | u8 length of the hash | u8 SPOOLED_* | name | hash
 *
 * Functions that return an int return 0 or an errno. One thread at a time. */

#include "node/io/devices/registry.h"

#include <stdio.h>

enum { SPOOLED_SUPERUSER = 1, SPOOLED_KEEPS_SUPERUSER = 2 /* an existing user keeps that role */ };

struct spooled_user {
    uint32_t line; /* 0: of JSON */
    uint16_t name_n;
    uint8_t hash_n;
    uint8_t flags;
    uint8_t name[REGISTRY_NAME_MAX];
    char hash[REGISTRY_HASH_MAX];
};

/* ---- sorting ---- */

struct user_sort;
struct user_sort *user_sort_new(const char *dir); /* dir outlives it */
void user_sort_free(struct user_sort *s);
int user_sort_add(struct user_sort *s, const struct spooled_user *u);
/* Calls fn for all users in the order of their names, until it returns something else than 0, which is
 * returned. Once, after the last user_sort_add(). */
int user_sort_each(struct user_sort *s, int (*fn)(void *arg, const struct spooled_user *u), void *arg);

/* ---- the file ---- */

struct user_spool {
    FILE *file;     /* NULL: closed */
    uint64_t stamp; /* when the import began */
    uint32_t users;
};

/* Begins a file for s->stamp and s->users, which stays invisible until user_spool_commit(). */
int user_spool_create(struct user_spool *s, const char *dir);
int user_spool_put(struct user_spool *s, const struct spooled_user *u);
/* Ends the writing without a commit, and goes to the first user. */
int user_spool_rewind(struct user_spool *s);
/* Returns when the file is on the disk under its name. */
int user_spool_commit(struct user_spool *s, const char *dir);
/* Opens the committed file. ENOENT: there is none. */
int user_spool_open(struct user_spool *s, const char *dir);
/* False: the file is damaged. */
bool user_spool_next(struct user_spool *s, struct spooled_user *out);
/* Closes the file, and deletes it unless it is committed. */
void user_spool_close(struct user_spool *s, const char *dir);
void user_spool_delete(const char *dir);

#endif
