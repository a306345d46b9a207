/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_JWT_H
#define COVEY_AUTH_JWT_H

/* JSON Web Tokens (RFC 7519) that are signed with HMAC, RSA, ECDSA (RFC 7518) or EdDSA (RFC 8037). What a key
 * may be used for is the key's, not the token's: a token that names another algorithm finds no key. No I/O.
 */

#include "proto/base/bytes.h"

enum { JWT_BYTES_MAX = 16384, JWT_SECRET_MIN = 16, JWT_RSA_BITS_MIN = 2048 };

#define JWKS_MEDIA_TYPES "application/jwk-set+json, application/json"

struct jwt_keys;

/* Keys of a secret for HMAC, at least 16 bytes, from malloc(), freed with jwt_keys_free(). NULL: *why says
 * what is wrong, in static memory. The next two answer in the same way. */
struct jwt_keys *jwt_keys_of_secret(struct bytes secret, const char **why);
/* One public key (RSA; EC on P-256, P-384 or P-521; Ed25519 or Ed448), or the certificate that has it. */
struct jwt_keys *jwt_keys_of_pem(struct bytes text, const char **why);
/* A key set (RFC 7517); keys for something else in it are passed over. */
struct jwt_keys *jwt_keys_of_jwks(struct bytes text, const char **why);
/* A key set that anybody can read, so secrets and private keys in it are left out. The set may be empty: the
 * issuer has then withdrawn all keys. */
struct jwt_keys *jwt_keys_of_published_jwks(struct bytes text, const char **why);
struct jwt_keys *jwt_keys_empty(void);
size_t jwt_keys_count(const struct jwt_keys *k);
/* A key of the set that is for signatures and cannot be used, and why: its tokens are refused. "": there is
 * none. */
const char *jwt_keys_skipped(const struct jwt_keys *k);
void jwt_keys_free(struct jwt_keys *k); /* NULL is fine; secrets are wiped */
/* Checking a signature takes some 100 us and not 1. */
bool jwt_keys_are_slow(const struct jwt_keys *k);

enum jwt_result {
    JWT_OK,
    JWT_NONE,    /* it is no token at all */
    JWT_BAD,     /* malformed, another algorithm, no such key, or its signature is wrong */
    JWT_EXPIRED, /* by exp */
    JWT_EARLY,   /* by nbf */
};

/* The cause of a refusal. */
enum jwt_fault {
    JWT_FAULT_NONE,
    JWT_FAULT_ALGORITHM,
    JWT_FAULT_CRIT,
    JWT_FAULT_NO_SECRET, /* its algorithm is HMAC, and no secret is for it */
    JWT_FAULT_NO_KEY,    /* no public key has its algorithm and kid */
    JWT_FAULT_SIGNATURE,
    JWT_FAULT_CLAIMS,
    JWT_FAULT_DATES,
    JWT_FAULT_EXPIRED,
    JWT_FAULT_EARLY,
};
const char *jwt_fault_text(enum jwt_fault f); /* for the client */

struct jwt {
    enum jwt_fault fault;
    uint64_t exp_s; /* 0: it has none */
    void *claims;   /* of jansson */
};
void jwt_fini(struct jwt *t);

/* now_s: Unix time; leeway_s: how wrong clocks may be. *out is to be ended after JWT_OK; else it has only its
 * fault. */
enum jwt_result jwt_check(const struct jwt_keys *keys, struct bytes token, uint64_t now_s, uint32_t leeway_s,
                          struct jwt *out);

/* The name of a claim is taken as it is written, or else as a path with dots: realm_access.roles. */
enum { JWT_NUMBER_N = 24 };
/* A claim that is a text, or a whole number, whose digits are put into number; p NULL: there is none. As long
 * as both. */
struct bytes jwt_claim(const struct jwt *t, const char *name, char number[JWT_NUMBER_N]);
/* Is it that? Of a claim with several values, such as aud, one will do; scope and scp may part theirs by
 * blanks. A boolean is "true" or "false". */
bool jwt_claim_is(const struct jwt *t, const char *name, struct bytes value);

/* Names are told to others, and some clients send their token as one. The name itself, or "(token)" when
 * there is something like a token in it, whether good or not. */
struct bytes jwt_name_shown(struct bytes name);

/* A claim with rules for its owner, as EMQX takes them: {"pub": [TOPIC, ...], "sub": ..., "all": ...}, which
 * is all that it may, or [{"permission": "allow", "action": "publish", "topic": TOPIC}, ...], in their order.
 * A topic that begins with "eq " is taken as it stands. *text: the same in the words of node/rights/acl.h, a
 * line a rule, from malloc(); NULL: there is no such claim. *is_whole: what they do not allow is denied.
 * False: *why, in static memory. */
bool jwt_acl(const struct jwt *t, const char *claim, char **text, bool *is_whole, const char **why);

#endif
