/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_JWT_I_H
#define COVEY_AUTH_JWT_I_H

/* Internal declarations of jwt.h, for the files of this folder. */

#include "node/auth/jwt.h"

#include <jansson.h>
#include <openssl/types.h>

/* Of a signature with an RSA key of 16384 bits, in base64. */
enum { JWT_SIGNATURE_TEXT_MAX = 2800, JWT_KEYS_MAX = 100 };

enum jwt_key_type { JWT_SECRET, JWT_RSA, JWT_P256, JWT_P384, JWT_P521, JWT_ED25519, JWT_ED448 };

/* Only keys of these types verify the algorithm, so a public key is never taken for a secret. */
struct jwt_alg {
    const char *name;
    unsigned key_types; /* a bit for each enum jwt_key_type */
    const char *digest; /* NULL: the signature scheme has its own */
    bool is_pss;
    size_t ec_half_n; /* bytes of r, and of s; 0: it is no ECDSA */
};
/* NULL: it is not supported. */
const struct jwt_alg *jwt_alg_find(const char *name);

struct jwt_key {
    enum jwt_key_type type;
    const struct jwt_alg *alg; /* the only one that the key set allows; NULL: any for its type */
    char *kid;                 /* NULL: it has none */
    EVP_PKEY *public;          /* NULL: it is a secret */
    uint8_t *secret;
    size_t secret_n;
};

/* Returns true if the signature is that of the key, which is of a type for the algorithm. */
bool jwt_signature_fits(const struct jwt_key *k, const struct jwt_alg *alg, struct bytes covered,
                        struct bytes signature);
/* Checks a token like jwt_check(), but without the limit JWT_BYTES_MAX: the caller has bounded it. */
enum jwt_result jwt_check_any_size(const struct jwt_keys *keys, struct bytes token, uint64_t now_s,
                                   uint32_t leeway_s, struct jwt *out);
/* The claim of this name or path in an object, borrowed; NULL: there is none. */
json_t *jwt_claim_find(const json_t *claims, const char *name);

/* As jwt_acl(), of the value itself; NULL: there is none. */
bool acl_lines(json_t *acl, char **text, bool *is_whole, const char **why);

struct jwt_keys {
    size_t n;
    char skipped[160]; /* see jwt_keys_skipped() */
    struct jwt_key v[JWT_KEYS_MAX];
};

/* Returns a string, or the digits of a whole number in `number`. p is NULL for other values. */
struct bytes jwt_value_text(const json_t *v, char number[JWT_NUMBER_N]);

#endif
