/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"

#include "proto/base/mem.h"

#include <stdlib.h>

/* Nodes of releases without partitions move sessions among themselves, and need two answers for that from
 * each member. */

/* This node takes no session. Its holder keeps it. */
void old_frames_on_session(struct mesh *m, const struct peer *p, const struct rpc_released *piece)
{
    if (piece->kind == RPC_RELEASED_BEGIN)
        released_send(m, &p->id,
                      &(struct rpc_released){
                          .number = piece->number, .client_id = piece->client_id, .is_refused = true});
}

/* A mark is answered behind all that the shards have sent to the peer before. It visits one after the other.
 */
struct mark_visit {
    struct node_id asked_by;
    uint64_t token;
    uint32_t shard;
};

static void mark_go_on(struct mesh *m, void *visit);

static void shard_visit(struct shard *sh, void *visit)
{
    forward_flush(sh);
    shard_mesh_call(sh, mark_go_on, free, visit);
}

static void mark_go_on(struct mesh *m, void *visit)
{
    struct mark_visit *v = visit;
    if (v->shard < m->shards_n) {
        mesh_call(m, v->shard++, shard_visit, free, v);
        return;
    }
    rpc_buf_reset(&m->scratch);
    rpc_mark_put(&m->scratch, &(struct rpc_mark){.token = v->token});
    peer_send(m, peer_find(m, &v->asked_by), RPC_MARK_REPLY, rpc_buf_bytes(&m->scratch));
    free(v);
}

bool old_frames_on_mark(struct mesh *m, const struct peer *p, struct bytes body)
{
    struct rpc_mark mark;
    if (!rpc_mark_read(&mark, body, m->arena))
        return false;
    mark_go_on(m, mem_dup(&(struct mark_visit){p->id, mark.token, 0}, sizeof(struct mark_visit)));
    return true;
}
