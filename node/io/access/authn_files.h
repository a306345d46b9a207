/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_AUTHN_FILES_H
#define COVEY_IO_AUTHN_FILES_H

/* The files that authn.c has read, and its settings for tokens. Immutable; counted, since a reload replaces
 * them while threads use them. */

#include "node/auth/jwt.h"
#include "node/auth/users.h"
#include "node/io/access/authn.h"

struct file_fault;

struct authn_users {
    char *path;
    char *listener; /* whose clients it is for; NULL: of all that have none of their own */
    struct users users;
    char dummy[256]; /* a hash that no password fits, as costly as those of the users */
};

struct authn_files {
    uint32_t refs;            /* under the owner's lock */
    struct authn_files *base; /* owns `users`, and the keys of a file; NULL: this one does */
    uint32_t sharers;         /* that have this one as their base; atomic */
    uint32_t users_n;
    struct authn_users *users;
    struct jwt_keys *jwt_keys; /* NULL: none */
    char *key_text;            /* the content of the file with those keys, or NULL */
    size_t key_text_n;
    bool has_broken_file, has_withdrawals; /* the findings of authn_files_salvage() */
    bool has_jwks_url;                     /* the keys are those of jwks.h instead */
    struct authn_jwt_conf jwt; /* how tokens are looked at; its own strings, without the files' names */
};

/* ERR_INVALID: logged, and *fault says why (NULL: nobody asks). */
MUST_USE enum err authn_files_read(struct authn_files **out, const struct authn_conf *conf,
                                   struct file_fault *fault);
/* For a reload that has failed. A broken file stays as `old` has it, and a sound one adds no user. Without
 * `old`, this is authn_files_read(). */
MUST_USE enum err authn_files_salvage(struct authn_files **out, const struct authn_files *old,
                                      const struct authn_conf *conf, struct file_fault *fault);
/* Calls authn_files_salvage() with the files in force, in place of authn_read(). */
MUST_USE enum err authn_salvage(struct authn *a, const struct authn_conf *conf, struct authn_files **out,
                                struct file_fault *fault);
/* Shares what `old` has read of the same files, under the token settings of conf. NULL: its key is bad. */
struct authn_files *authn_files_share(struct authn_files *old, const struct authn_conf *conf);
/* Could they be read? Answers false with the reason in *fault; logs nothing. After true it may have a
 * warning. */
bool authn_files_judge(const struct authn_conf *conf, struct file_fault *fault);
void authn_files_free(struct authn_files *f);

/* The password file that counts for a client of this listener: the first that has the name, else one of them.
 * NULL: there is none. */
const struct authn_users *authn_files_users(const struct authn_files *f, const char *listener,
                                            struct bytes name);

/* How many users the file at path has; NULL: all files. */
uint32_t authn_files_count(const struct authn_files *f, const char *path);
/* A file by which nobody could log in: one that was cut, by a full disk for one, looks the same. One that is
 * empty on purpose has a remark, as "covey passwd" leaves it. NULL: there is none. */
const char *authn_files_lost(const struct authn_files *old, const struct authn_files *fresh);

/* Returns the keys of `secret` or `public_key`. NULL: *why says what is wrong, or is NULL if neither is set.
 */
struct jwt_keys *authn_jwt_keys_of_text(const struct authn_jwt_conf *conf, const char **why);

#endif
