/* SPDX-License-Identifier: Apache-2.0 */
/* Carries the frames of replicated partitions (node/core/partition/conf.h) between the shards of two
 * nodes, and tells the shards of their links.
 *
 * A link keeps its frames over a broken connection. So its generation goes on for LINK_RESUME_MS, and tunnels
 * and streams neither lose nor repeat anything. A node that ends a generation after that sends a frame
 * without messages, which ends the other node's too. It takes no frames until it has got such a frame back.
 */
#include <stdlib.h>

#include "node/core/partition/dispatch.h"
#include "node/mesh/mesh_i.h"
#include "proto/base/mem.h"

enum { HEAD_BYTES = 2, SMALL_BYTES = 4096 };

/* A node of an older release takes no frames. */
static enum peer_link_state link_state(const struct peer *p)
{
    if (p->is_dead || !(p->features & RPC_FEATURE_PARTITIONS))
        return PEER_LINK_DEAD;
    return p->wire ? PEER_LINK_UP : PEER_LINK_DOWN;
}

static void link_tell(struct mesh *m, const struct peer *p)
{
    if (!node_conf(m->node)->partitions.count)
        return;
    const struct peer_link link = {.peer = p->number,
                                   .state = link_state(p),
                                   .member = partition_member(&p->id),
                                   .features = p->features,
                                   .generation = p->generation,
                                   .is_forgotten = p->is_forgotten};
    for (uint32_t i = 0; i < m->shards_n; i++)
        mesh_call(m, i, partitions_on_link, free, mem_dup(&link, sizeof link));
}

void shard_frames_on_link(struct mesh *m, struct peer *p, bool goes_on)
{
    p->resume_until_ms = goes_on && link_state(p) == PEER_LINK_DOWN ? m->now_ms + LINK_RESUME_MS : 0;
    if (!goes_on) {
        p->generation = ++m->generations;
        p->ends_unanswered = 0;
    }
    link_tell(m, p);
}

static void frame_push(struct mesh *m, struct peer *p, const struct shard_frame *f)
{
    struct frame_buf *out = frame_buf_new(HEAD_BYTES + f->n);
    uint8_t *at = frame_buf_body(out);
    *at++ = f->to;
    *at++ = f->from;
    bytes_put(at, bytes_of(f->body, f->n));
    frame_buf_seal(out, RPC_SHARD_FRAME, HEAD_BYTES + f->n);
    link_push(&p->link, out);
    peer_mark_dirty(m, p);
}

static void generation_end(struct mesh *m, struct peer *p)
{
    if (node_conf(m->node)->partitions.count)
        frame_push(m, p, &(struct shard_frame){0});
    p->resume_until_ms = 0;
    p->generation = ++m->generations;
    link_tell(m, p);
}

void shard_frames_step(struct mesh *m, struct peer *p)
{
    link_ack_now(&p->link);
    if (!p->resume_until_ms || (m->now_ms < p->resume_until_ms && link_room(&p->link) == LINK_OPEN))
        return;
    p->ends_unanswered++;
    generation_end(m, p);
}

void shard_frames_send(struct mesh *m, struct shard_frame *f)
{
    struct peer *p = m->peers[f->peer];
    if (peer_is_live(p) && p->generation == f->generation) {
        retained_tell(m); /* a retained message that was changed before the frame arrives before it */
        frame_push(m, p, f);
    }
    free(f);
}

bool shard_frames_on_frame(struct mesh *m, struct peer *p, struct bytes body)
{
    if (body.n < HEAD_BYTES || !node_conf(m->node)->partitions.count)
        return false;
    const struct bytes messages = bytes_of(body.p + HEAD_BYTES, body.n - HEAD_BYTES);
    if (!shard_frame_is_whole(messages))
        return false;
    if (p->ends_unanswered) {
        p->ends_unanswered -= !messages.n;
        return true;
    }
    if (!messages.n) {
        generation_end(m, p);
        return true;
    }
    if (body.n <= SMALL_BYTES) /* an answer is likely to follow, and to carry the ACK */
        link_ack_defer(&p->link);
    struct shard_frame *f = mem_alloc(sizeof *f + messages.n);
    *f = (struct shard_frame){.peer = p->number, .to = body.p[0], .from = body.p[1], .n = messages.n};
    bytes_put(f->body, messages);
    mesh_mail(m, f->to % m->shards_n, &(struct mail){.kind = MAIL_FRAME, .arg = f});
    return true;
}
