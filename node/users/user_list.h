/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_USER_LIST_H
#define COVEY_USERS_USER_LIST_H

/* Reads the users of a file that is to be imported: a password file, or CSV or JSON as EMQX has them. The
 * file passes through a window of fixed size. Any thread. */

#include "node/admin/kit/text.h"
#include "node/auth/user_export.h"

/* How the hexadecimal values of the column password_hash were made: the digest, and where its salt stood. */
#define USER_LIST_HASHES                                                                                \
    "sha256-prefix|sha256-suffix|sha256-disable|sha512-prefix|sha512-suffix|sha512-disable|sha-prefix|" \
    "sha-suffix|sha-disable|md5-prefix|md5-suffix|md5-disable|plain"

struct user_list {
    const char *file;
    struct bytes text; /* p NULL: the file is read from disk */
    const char *hash;  /* one of USER_LIST_HASHES, or NULL */
    user_export_read_fn *read_export;
    const char *(*take)(void *ctx, const struct exported_user *u); /* as in struct user_export */
    void *ctx;
};

/* Hands each user to take(). A name that stands twice may pass. False: why has the file, the line and the
 * cause. */
bool user_list_read(const struct user_list *l, struct text *why);

#endif
