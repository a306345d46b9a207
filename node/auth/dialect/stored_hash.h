/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_DIALECT_STORED_HASH_H
#define COVEY_AUTH_DIALECT_STORED_HASH_H

/* Password hashes as other brokers keep them in databases. Each becomes one text that says all about it: a
 * hash of pwhash.h, or one of these, whose bytes are in hexadecimal:
 *
 *     digest$NAME$PREFIX$SUFFIX$DIGEST       NAME is a digest of OpenSSL, or "plain"
 *     pbkdf2$NAME$ITERATIONS$SALT$KEY
 *
 * The functions that return a text return it from malloc(), or NULL if the stored hash is malformed or costs
 * too much. A stored text is taken for a password only if the algorithm is "plain". */

#include "proto/base/bytes.h"

enum salt_position { SALT_PREFIX, SALT_SUFFIX, SALT_DISABLE };

/* How EMQX was told to hash. */
struct hash_algorithm {
    char name[8]; /* plain, md5, sha, sha256, sha512, pbkdf2 or bcrypt */
    enum salt_position salt_position;
    char mac[12]; /* of PBKDF2, as the next two */
    uint32_t iterations;
    uint32_t key_n; /* 0: that of the digest */
};

/* Parses the password_hash of EMQX 4, such as "salt,sha256". Returns false if it is not understood. */
bool hash_algorithm_parse(struct hash_algorithm *out, const char *text);

char *stored_hash_of_emqx(const struct hash_algorithm *a, struct bytes hash, struct bytes salt);
/* is_salt_text: the salt of PBKDF2 is used as it stands, and not decoded. */
char *stored_hash_of_go_auth(struct bytes hash, bool is_salt_text);
/* A value of userPassword (RFC 2307), such as {SSHA}... */
char *stored_hash_of_ldap(struct bytes hash);

/* Returns true if checking takes long enough to belong on a password thread. */
bool stored_hash_is_slow(const char *text);
bool stored_hash_verify(const char *text, struct bytes password);
/* Names the kind of hash for people: "sha256, salt before the password". */
enum { STORED_HASH_KIND_N = 64 };
void stored_hash_describe(const char *text, char out[STORED_HASH_KIND_N]);
void stored_hash_free(char *text); /* wipes it; NULL is fine */

/* Returns the part of a hash that a session keeps to recognize its password (decision 125), from malloc(). A
 * guess costs as much against this verifier as against the hash. A plain password, a digest and the keys of
 * SCRAM may serve to log in somewhere, so only 32 bits of a digest or key remain:
 *
 *     short$NAME$PREFIX$SUFFIX$DIGEST
 *     scram$sha256$ITERATIONS$SALT$STOREDKEY */
char *stored_hash_verifier(const char *text);
/* Returns true if stored_hash_verify() may be given this verifier, which can be any text. */
bool stored_hash_verifier_is_valid(const char *verifier);

#endif
