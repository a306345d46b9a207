/* SPDX-License-Identifier: Apache-2.0 */
/* Carries inquiries and notices between the shards of two nodes, see node/core/roam/peer_query.h. */
#include "node/core/roam/inquiry.h"
#include "node/core/roam/notice.h"
#include "node/core/roam/peer_query.h"
#include "node/mesh/mesh_i.h"

#include <stdlib.h>

void will_queries_on_frame(struct mesh *m, struct peer *p, enum rpc_will_what what, struct bytes client_id,
                           uint64_t stamp)
{
    static void (*const handlers[RPC_WILL_WHATS])(struct shard * sh, void *mail) = {
        [RPC_WILL_ASK] = inquiry_on_question,        [RPC_WILL_REPLACED] = inquiry_on_answer,
        [RPC_WILL_NOT_REPLACED] = inquiry_on_answer, [RPC_WILL_PUBLISHED] = notice_on_arrival,
        [RPC_WILL_NOTED] = notice_on_answer,
    };
    mesh_call(m, mesh_home(m, client_id), handlers[what], free,
              query_mail_new(what, client_id, stamp, 1ull << p->number));
    if (what != RPC_WILL_PUBLISHED)
        return;
    mesh_stamp_see(m, stamp);
    wills_send_stamp(m, p, RPC_WILL_NOTED, client_id, stamp);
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
        else if (q->what == RPC_WILL_PUBLISHED)
            will_queries_on_frame(m, p, RPC_WILL_NOTED, id, q->stamp);
    }
    free(q);
}
