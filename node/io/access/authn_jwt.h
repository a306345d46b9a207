/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_AUTHN_JWT_H
#define COVEY_IO_AUTHN_JWT_H

/* The method `jwt`: the client shows a token, which somebody has signed whom the node believes. */

#include "node/auth/jwt.h"
#include "node/io/access/authn.h"

/* now_s: Unix time. VET_ACCEPT, VET_REFUSE, or VET_NEXT: it shows no token. */
enum vet_verdict authn_jwt(const struct authn_jwt_conf *conf, const struct jwt_keys *keys, uint64_t now_s,
                           const struct vet_ask *q, struct vet_answer *out);

/* The outcome for a token that fits no key of the set from jwks_url. */
enum jwks_miss {
    JWKS_MISS_WAITS,   /* VET_WAIT: the set is to be fetched again */
    JWKS_MISS_RETRIES, /* the set cannot be fetched now: with an unknown kid, the client is told to try again
                        */
    JWKS_MISS_IS_BAD,  /* the set has just been fetched */
};
/* authn_jwt() with the keys of a URL. Not on a worker's thread. */
struct jwks;
enum vet_verdict authn_jwt_by_url(const struct authn_jwt_conf *conf, struct jwks *jwks, enum jwks_miss miss,
                                  const struct vet_ask *q, struct vet_answer *out);

/* With strings of its own, but without the names of files. */
void authn_jwt_conf_copy(struct authn_jwt_conf *out, const struct authn_jwt_conf *conf);
void authn_jwt_conf_fini(struct authn_jwt_conf *copy);

/* Returns true if the keys are from a URL, neither iss nor aud must have a fixed value, and that is not
 * waived. A public provider signs the tokens of all its customers and their services with the same keys [RFC
 * 7519 4.1.3]. */
bool authn_jwt_admits_strangers(const struct authn_jwt_conf *conf);

/* What is wrong with a claim of the configuration; NULL: nothing. */
const char *authn_jwt_claim_judge(const char *claim);

#endif
