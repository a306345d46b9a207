/* SPDX-License-Identifier: Apache-2.0 */
/* The edge's part in recognizing the owner of a session by its password. */
#include <stdlib.h>

#include "node/core/access/parked.h"
#include "node/core/access/vet.h"
#include "node/core/conn_i.h"
#include "node/core/partition/tunnel/edge.h"
#include "node/core/partition/tunnel/hello.h"
#include "node/core/shard_i.h"

static void hello_update(struct edge *e, const struct verification *v)
{
    const struct bytes old = e->hello;
    e->hello = hello_with_verification(old, v);
    free((void *)(uintptr_t)old.p);
}

static void edge_on_verified(struct parked *p)
{
    struct edge *e = conn_extra(p->conn)->edge;
    hello_update(e, verification_of(e->conn));
    e->deadline_ms = e->shard->now_ms + CONNACK_WAIT_MS;
    edge_try(e);
}

void edge_verify(struct edge *e, struct bytes verifier)
{
    struct shard *sh = e->shard;
    if (!e->conn)
        return;
    const struct connect k = connect_again(sh, e->connect, e->connect_n);
    verification_get(e->conn)->go_on = edge_on_verified;
    vet_verify(e->conn, &k, bytes_of(e->connect, e->connect_n), verifier);
    sh->connecting = bytes_of(NULL, 0);
}

bool edge_is_verifying(const struct edge *e)
{
    return e->conn && conn_extra(e->conn)->parked;
}

void edge_on_verifier(struct edge *e, const char *verifier)
{
    struct hello h;
    if (!hello_read(&h, e->hello))
        return;
    const bool is_new = !bytes_eq(bytes_str(h.verifier), bytes_str(verifier));
    hello_fini(&h);
    if (!is_new)
        return;
    hello_update(e, &(struct verification){.verifier = (char *)(uintptr_t)verifier});
    edge_on_rights(e, false);
}
