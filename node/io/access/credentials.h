/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_CREDENTIALS_H
#define COVEY_IO_CREDENTIALS_H

/* The credential (node/core/access/credential.h) that each method gives a user. It is the same on all nodes
 * and in all releases. `hash` is the stored password hash. */

#include "node/core/access/credential.h"

struct source_user;

struct credential credential_of_file(const char *hash);
/* `created`: as in struct registry_account. */
struct credential credential_of_built_in(const char *hash, uint64_t created);
struct credential credential_of_source(const char *source, const struct source_user *user);
/* Returns the verifier (node/core/access/verifier.h) from malloc(), or NULL. With an LDAP bind it is the
 * entry's revision, which no password fits. */
char *verifier_of_source(const struct source_user *user);
/* The `origin` of the users of this source. */
uint32_t credential_origin_of(const char *source);

#endif
