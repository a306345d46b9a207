/* SPDX-License-Identifier: Apache-2.0 */
/* Carries inquiries and notices between the shards of two nodes, see node/core/roam/peer_query.h. */
#include "node/core/roam/inquiry.h"
#include "node/core/roam/leader_notice.h"
#include "node/core/roam/notice.h"
#include "node/core/roam/peer_query.h"
#include "node/mesh/mesh_i.h"

#include <stdlib.h>

static bool will_query_is_notice(enum rpc_will_what what)
{
    return what == RPC_WILL_PUBLISHED || what == RPC_WILL_LEADER_PUBLISHED;
}

static enum rpc_will_what confirmation_of(enum rpc_will_what notice)
{
    return notice == RPC_WILL_PUBLISHED ? RPC_WILL_NOTED : RPC_WILL_LEADER_NOTED;
}

/* No will is sent again beside a node of an earlier release, which may have the client and not say so. */
static bool all_peers_take_queries(const struct mesh *m)
{
    for (uint32_t i = 0; i < m->peers_end; i++)
        if (m->peers[i] && m->peers[i]->was_linked && !(m->peers[i]->features & RPC_FEATURE_WILL_QUERIES))
            return false;
    return true;
}

void will_queries_on_frame(struct mesh *m, struct peer *p, enum rpc_will_what what, struct bytes client_id,
                           uint64_t stamp)
{
    static void (*const handlers[RPC_WILL_WHATS])(struct shard * sh, void *mail) = {
        [RPC_WILL_ASK] = inquiry_on_question,
        [RPC_WILL_REPLACED] = inquiry_on_answer,
        [RPC_WILL_NOT_REPLACED] = inquiry_on_answer,
        [RPC_WILL_PUBLISHED] = notice_on_arrival,
        [RPC_WILL_NOTED] = notice_on_answer,
        [RPC_WILL_LEADER_PUBLISHED] = notice_on_arrival,
        [RPC_WILL_LEADER_NOTED] = leader_notice_on_answer,
    };
    const uint32_t shard =
        what == RPC_WILL_LEADER_NOTED ? node_partition_shard(m->node, client_id) : mesh_home(m, client_id);
    struct query_mail *mail = query_mail_new(what, client_id, stamp, 1ull << p->number);
    mail->last_gap = all_peers_take_queries(m) ? p->last_gap : 0;
    mesh_call(m, shard, handlers[what], free, mail);
    if (what == RPC_WILL_LEADER_NOTED && node_former_partition_shard(m->node, client_id) != shard)
        mesh_call(m, node_former_partition_shard(m->node, client_id), handlers[what], free,
                  query_mail_new(what, client_id, stamp, 1ull << p->number));
    if (!will_query_is_notice(what))
        return;
    mesh_stamp_see(m, stamp);
    wills_send_stamp(m, p, confirmation_of(what), client_id, stamp);
}

/* A node of an earlier release cannot answer, so nothing waits for it. */
void will_queries_send(struct mesh *m, struct query_mail *q)
{
    const struct bytes id = bytes_of(q->id, q->id_n);
    for (uint64_t left = q->peers; left; left &= left - 1) {
        struct peer *p = m->peers[__builtin_ctzll(left)];
        if (!peer_is_reachable(p))
            continue;
        if (p->features & RPC_FEATURE_WILL_QUERIES)
            wills_send_stamp(m, p, q->what, id, q->stamp);
        else if (q->what == RPC_WILL_ASK)
            will_queries_on_frame(m, p, RPC_WILL_NOT_REPLACED, id, q->stamp);
        else if (will_query_is_notice(q->what))
            will_queries_on_frame(m, p, confirmation_of(q->what), id, q->stamp);
    }
    free(q);
}
