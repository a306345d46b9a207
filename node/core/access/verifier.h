/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_VERIFIER_H
#define COVEY_CORE_ACCESS_VERIFIER_H

/* A persistent session keeps a verifier of its user's password: a text that vet_ops makes from the stored
 * hash. If the user is deleted and created again, the next login's password is checked against it, and the
 * same password is the same owner (decision 125). */

#include "proto/base/bytes.h"

struct conn;
struct connect;
struct parked;
struct session;

/* A connection has this from its login until it has its session. The texts are owned, and may be NULL. */
struct verification {
    char *verifier; /* of the hash that has admitted the client */
    char *checked;  /* a session's verifier, against which the password has been checked */
    bool password_fits;
    void (*go_on)(struct parked *p); /* takes the CONNECT after that check */
    uint64_t stamp;                  /* of the claim, for a local session */
};

/* For reading; never NULL. */
const struct verification *verification_of(const struct conn *c);
/* For writing: made when there is none. */
struct verification *verification_get(struct conn *c);
void verification_end(struct conn *c);

/* Returns true if the client of c, which has the user name of the session, counts as a new user of that name.
 */
bool verification_finds_new_user(const struct session *s, const struct conn *c);
/* Returns the verifier against which the CONNECT's password has to be checked before the client may resume
 * the session, or nothing. s may be NULL. */
struct bytes verifier_to_check(const struct session *s, const struct conn *c, const struct connect *k);

#endif
