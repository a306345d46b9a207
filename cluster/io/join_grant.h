/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_IO_JOIN_GRANT_H
#define COVEY_CLUSTER_IO_JOIN_GRANT_H

/* The one sealed record with which a member answers a node that has proved a token (join_token.h):
 *
 *     0                                                                  the token has expired
 *     1 | cluster.name | cluster.without_majority | secret | members     each with a be16 length
 *
 * Bytes after these are left for later releases. */

#include "cluster/core/member.h"
#include "cluster/io/secret.h"

enum { JOIN_GRANT_MAX = 16 * 1024 };

/* Views of somebody else's bytes. */
struct join_grant {
    bool is_expired; /* then the rest is empty */
    struct bytes cluster;
    struct bytes without_majority;
    struct bytes secret;  /* one line of its file; empty: the cluster is on loopback, and has none */
    struct bytes members; /* those that run, by join_member_put() */
};

enum { JOIN_MEMBER_MAX = NET_ADDR_N + 2 + MEMBER_NAME_MAX };
/* Returns the place behind it. */
uint8_t *join_member_put(uint8_t *p, const struct member *m);

/* Returns the length, or 0 if it is more than JOIN_GRANT_MAX. */
uint32_t join_grant_put(uint8_t out[JOIN_GRANT_MAX], const struct join_grant *g);
MUST_USE bool join_grant_read(struct join_grant *out, struct bytes b);
/* Whether a member at another address has this name. */
bool join_grant_has_name(const struct join_grant *g, const char *name, const struct net_addr *own);

#endif
