/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_ACCOUNT_NEW_H
#define COVEY_ADMIN_ACCOUNT_NEW_H

/* What records of users and keys (account_table.h) are made of: names, hashes. */

#include "node/admin/kit/json.h"
#include "proto/base/err.h"

enum { ACCOUNT_HASH_MAX = 128, ACCOUNT_PASSWORD_MIN = 8, ACCOUNT_PASSWORD_MAX = 128 };

/* A user's: letters, digits and ._@-, at most ACCOUNT_NAME_MAX. */
bool account_name_is_good(const char *name);
/* The record of a new one. */
json_t *account_user_new(const char *hash, const char *role, const char *description);

/* Slow: not in the loop. False: no memory. */
MUST_USE bool account_hash(char out[ACCOUNT_HASH_MAX], const char *password);
/* Slow too. hash NULL: takes as long, for a user that there is not. */
bool account_verify(const char *hash, const char *password);
/* Of the secret of a key, which is as long as a key: in hex. */
void account_secret_hash(char out[65], const char *secret);

#endif
