/* SPDX-License-Identifier: Apache-2.0 */
/* Carries the frames of replicated partitions (node/core/partition/conf.h) between the shards of two
 * nodes, and tells the shards of their links. */
#include <stdlib.h>

#include "node/core/partition/dispatch.h"
#include "node/mesh/mesh_i.h"
#include "proto/base/mem.h"

enum { HEAD_BYTES = 2 };

/* A node of an older release takes no frames. */
static enum peer_link_state link_state(const struct peer *p)
{
    if (p->is_dead || !(p->features & RPC_FEATURE_PARTITIONS))
        return PEER_LINK_DEAD;
    return p->wire ? PEER_LINK_UP : PEER_LINK_DOWN;
}

void shard_frames_on_link(struct mesh *m, struct peer *p)
{
    if (!node_conf(m->node)->partitions.count)
        return;
    p->generation = ++m->generations;
    const struct peer_link link = {.peer = p->number,
                                   .state = link_state(p),
                                   .member = partition_member(&p->id),
                                   .generation = p->generation,
                                   .is_forgotten = p->is_forgotten};
    for (uint32_t i = 0; i < m->shards_n; i++)
        mesh_call(m, i, partitions_on_link, free, mem_dup(&link, sizeof link));
}

void shard_frames_send(struct mesh *m, struct shard_frame *f)
{
    struct peer *p = m->peers[f->peer];
    if (peer_is_reachable(p) && p->generation == f->generation) {
        struct frame_buf *out = frame_buf_new(HEAD_BYTES + f->n);
        uint8_t *at = frame_buf_body(out);
        retained_tell(m); /* a retained message that was changed before the frame arrives before it */
        *at++ = f->to;
        *at++ = f->from;
        bytes_put(at, bytes_of(f->body, f->n));
        frame_buf_seal(out, RPC_SHARD_FRAME, HEAD_BYTES + f->n);
        link_push(&p->link, out);
        peer_mark_dirty(m, p);
    }
    free(f);
}

bool shard_frames_on_frame(struct mesh *m, const struct peer *p, struct bytes body)
{
    if (body.n < HEAD_BYTES || !node_conf(m->node)->partitions.count)
        return false;
    const struct bytes messages = bytes_of(body.p + HEAD_BYTES, body.n - HEAD_BYTES);
    if (!shard_frame_is_whole(messages))
        return false;
    struct shard_frame *f = mem_alloc(sizeof *f + messages.n);
    *f = (struct shard_frame){.peer = p->number, .to = body.p[0], .from = body.p[1], .n = messages.n};
    bytes_put(f->body, messages);
    mesh_mail(m, f->to % m->shards_n, &(struct mail){.kind = MAIL_FRAME, .arg = f});
    return true;
}
