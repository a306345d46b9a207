/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_IO_JOIN_CLIENT_H
#define COVEY_CLUSTER_IO_JOIN_CLIENT_H

/* A new node's side of a join by token: it fetches the grant from the member that the token names. Nothing
 * here blocks, and the caller keeps the time. */

#include "cluster/io/join_grant.h"
#include "cluster/io/join_token.h"

struct join_client;

enum join_progress {
    JOIN_CONNECTING,
    JOIN_TALKING,
    JOIN_ANSWERED,    /* the member has proved the token, too */
    JOIN_UNREACHABLE, /* see join_client_errno() */
    JOIN_REFUSED,     /* the other side has hung up, or has not proved the token */
    JOIN_NO_GRANT,    /* it has proved the token, but has sent nothing usable */
};

struct join_client *join_client_new(const struct join_token *t);
void join_client_free(struct join_client *j); /* NULL is fine */
/* Does what can be done now. After JOIN_CONNECTING and JOIN_TALKING, call it again soon. */
enum join_progress join_client_step(struct join_client *j);
int join_client_errno(const struct join_client *j);
/* After JOIN_ANSWERED; it lives as long as the client. */
const struct join_grant *join_client_grant(const struct join_client *j);

#endif
