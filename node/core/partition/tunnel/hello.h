/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_HELLO_H
#define COVEY_CORE_PARTITION_HELLO_H

/* The Hello of tunnel.proto: a CONNECT that its edge has authenticated, with all that the leader needs to go
 * on with it. */

#include "node/core/access/own_acl.h"
#include "node/core/access/verifier.h"
#include "node/core/partition/state.h"
#include "node/core/partition/tunnel/state.h"
#include "proto/mqtt/packet.h"

/* An edge's decisions about a CONNECT. */
struct hello_decided {
    uint64_t connection;
    uint64_t edge; /* its member; 0: it leaves authorization to the leader */
    struct bytes assigned_id;
    bool is_will_granted;
};

/* Encodes the Hello of c, whose CONNECT is k, decoded from body. k has the will's topic after rewriting. The
 * result is from malloc(). */
struct bytes hello_new(const struct conn *c, const struct connect *k, struct bytes body,
                       const struct hello_decided *d);

/* Copies the edge's Hello, and adds the time that its CONNECT has waited, and the message that it has
 * withheld. The result is from malloc(). */
struct bytes hello_of_now(const struct edge *e);
/* Copies a Hello, with the rights that c has now. The result is from malloc(). */
struct bytes hello_with_rights(struct bytes encoded, const struct conn *c, bool is_user_deleted);
/* Copies a Hello, with the texts that v has. The result is from malloc(). */
struct bytes hello_with_verification(struct bytes encoded, const struct verification *v);

struct hello {
    uint64_t connection;
    uint32_t waited_ms;
    uint16_t withheld_id; /* as in struct edge */
    struct bytes client_id;
    struct connect connect;
    struct connack connack; /* the parts that the edge has decided */
    const char *verifier;   /* NULL: none */
    void *held;
};

/* False: it is malformed. On true, end with hello_fini(). */
bool hello_read(struct hello *h, struct bytes encoded);
void hello_fini(struct hello *h);
/* Reads the client's own rights, with a reference to the ACL. False: they are not understood. */
bool hello_rights(const struct hello *h, struct own_rights *out);

/* Initializes t->conn as the edge's connection was after authentication. False: its settings or its rights
 * are not understood, and t is untouched. */
bool hello_conn_init(struct shard *sh, const struct hello *h, struct tunnel *t);
/* The tunnel's connection is finished. */
void listener_copy_release(struct listener_copy *l);

#endif
