/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_LOGIN_REVOCATIONS_H
#define COVEY_ADMIN_LOGIN_REVOCATIONS_H

/* A revocation ends all logins of a scope that were made before it, also those that a node learns of later.
 * It is forgotten after TOKEN_LIFE_MS. No I/O. The scopes are:
 *
 *     user:NAME     the logins of one person
 *     entry:ENTRY   those that an entry of dashboard.sso has admitted
 *     password, proxy, oidc:SINCE   those of one method; see sso_issuer_since()
 *
 * Stamps order logins and revocations. A stamp is the wall clock, raised above the stamps that it must
 * follow, so clocks need not agree. Logins of earlier releases have no stamp, and are compared by their age.
 * `now_ms` is monotonic. */

#include "node/admin/login/tokens.h"
#include "node/admin/login/sso_conf.h"

struct revocations;

struct revocations *revocations_new(void);
void revocations_free(struct revocations *r);

/* Returns a stamp of at least `least` that follows all known revocations. */
int64_t revocations_next_stamp(const struct revocations *r, int64_t least);
/* Returns {"kind": "revocation", "name": scope, "record": {"stamp", "age"}}. */
json_t *revocation_item(const char *scope, int64_t stamp, int64_t age_ms);
/* Returns true if the item is a revocation, and later than the known one of its scope. */
bool revocation_merge(struct revocations *r, const json_t *item, uint64_t now_ms);
/* Appends the items of all revocations. */
void revocations_items(const struct revocations *r, uint64_t now_ms, json_t *out);
bool revocations_cover(const struct revocations *r, const struct token_view *login, uint64_t now_ms);

enum { SCOPE_TEXT_N = sizeof "entry:" + SSO_ENTRY_MAX };
const char *scope_of_user(char out[SCOPE_TEXT_N], const char *user);
/* Returns {SCOPE: true} with the methods and entries that the settings admit. */
json_t *scopes_admitted(const struct sso_conf *conf);

#endif
