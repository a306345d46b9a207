/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/claims.h"

#include "node/core/roam/release.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Carries the order to release a client id to its shard (node/core/roam/release.h), and the answer to the
 * node that has claimed the id. */

void released_send(struct mesh *m, const struct node_id *to, const struct rpc_released *r)
{
    rpc_buf_reset(&m->scratch);
    rpc_released_put(&m->scratch, r);
    peer_send(m, peer_find(m, to), RPC_RELEASED, rpc_buf_bytes(&m->scratch));
}

void releases_answer(struct mesh *m, struct release *r)
{
    if (r->token)
        released_send(m, &r->claimant,
                      &(struct rpc_released){.token = r->token,
                                             .stamp = r->newer_stamp,
                                             .client_id = release_id(r),
                                             .has_left = r->has_left,
                                             .is_denied = r->is_denied,
                                             .is_superseded = r->is_superseded,
                                             .was_same_user = r->was_same_user});
    free(r);
}

/* A will, or the event that the client is gone, has to be everywhere before the client says at its new node
 * that it is there. */
static void on_released(struct mesh *m, void *arg)
{
    struct release *r = arg;
    if (r->had_connection)
        fence_add(m, r);
    else
        releases_answer(m, r);
}

void releases_ask(struct mesh *m, const struct rpc_release *asked)
{
    if (asked->is_nowhere || node_id_eq(&asked->to, &m->conf.id) || claim_defers(m, asked))
        return;
    const struct peer *claimant = peer_find(m, &asked->to);
    struct release *r = mem_alloc(sizeof *r + asked->client_id.n + asked->owner.n);
    *r = (struct release){.claimant = asked->to,
                          .token = asked->token,
                          .stamp = asked->stamp,
                          .waited_ms = asked->waited_ms,
                          .done = on_released,
                          .clean_start = asked->clean_start,
                          .claims_again = claimant && claimant->features & RPC_FEATURE_CLAIM_AGAIN,
                          .client_id_n = asked->client_id.n,
                          .owner_n = asked->owner.n};
    bytes_put(bytes_put(r->client_id, asked->client_id), asked->owner);
    MESH_COUNT(m, HANDOVERS);
    mesh_call(m, mesh_home(m, asked->client_id), release_run, free, r);
}

bool releases_on_frame(struct mesh *m, struct peer *p, struct bytes body)
{
    struct rpc_released r;
    if (!rpc_released_read(&r, body, m->arena))
        return false;
    if (r.number)
        old_frames_on_session(m, p, &r);
    else
        claim_on_released(m, p, &r);
    return true;
}
