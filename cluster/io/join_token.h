/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_IO_JOIN_TOKEN_H
#define COVEY_CLUSTER_IO_JOIN_TOKEN_H

/* A join token lets a new node fetch the cluster secret (decision 88):
 *
 *     "covey1_" base64url(id | key | IP address | port | checksum)
 *
 *     id  = be32 expiry in seconds of the wall clock | 4 random bytes
 *     key = the first 16 bytes of BLAKE2b(key: the cluster's link key, "covey join token" | id)
 *
 * The new node runs the handshake of the links with the id as its key id. A member derives the key from that
 * id, so nobody stores tokens, and a changed expiry gives another key. Nothing here does I/O. */

#include "cluster/io/secret.h"
#include "proto/rpc/net_addr.h"

#define JOIN_TOKEN_PREFIX "covey1_"
enum {
    JOIN_TOKEN_KEY_N = 16,
    JOIN_TOKEN_TTL_MAX_S = 7 * 24 * 3600,
    JOIN_TOKEN_TEXT_N = 68,     /* with an IPv6 address, and the NUL */
    JOIN_TOKEN_INPUT_MAX = 1024 /* with all that pasting has added */
};

struct join_token {
    uint8_t id[SECRET_ID_N];
    uint8_t key[JOIN_TOKEN_KEY_N];
    struct net_addr addr; /* of the member that has made it */
};

void join_token_make(struct join_token *out, const struct secret *s, const struct net_addr *addr,
                     uint32_t expiry_s, uint32_t random);
uint64_t join_token_expiry_ms(const uint8_t id[SECRET_ID_N]);
/* Whether one of the secret's keys has made it. */
bool join_token_is_of(const struct join_token *t, const struct secret *s);

/* Returns out. */
const char *join_token_text(char out[JOIN_TOKEN_TEXT_N], const struct join_token *t);
/* Skips what stands before the prefix, and the spaces, line breaks, quotes and invisible characters that
 * pasting adds. ERR_NOTFOUND: no prefix. ERR_CORRUPT: mistyped or truncated. ERR_LIMIT: too long. */
MUST_USE enum err join_token_parse(struct join_token *out, struct bytes text);
/* The message for an error of a token. */
const char *join_token_why(enum err e);

/* The secret with which the new node dials. */
void join_secret_of_token(struct secret *out, const struct join_token *t);
/* The secret with which a member accepts the new node, if the cluster's key `from` has made a token with this
 * id. */
void join_secret_of_id(struct secret *out, const struct secret_key *from, const uint8_t id[SECRET_ID_N]);

#endif
