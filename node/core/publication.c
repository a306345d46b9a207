/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/publication.h"

#include "node/core/conn.h"
#include "node/core/session/pending.h"
#include "node/core/shard_i.h"

struct msg *publication_msg(struct shard *sh, struct publication *p)
{
    if (!p->msg) {
        p->msg = msg_pool_new(&sh->msg_pool, &p->m, sh->wall_ms, p->origin);
        if (!p->msg) {
            p->failed = RC_IMPLEMENTATION_SPECIFIC;
            return NULL;
        }
        if (p->uid)
            p->msg->id_age = p->id_age;
        else if (sh->node->conf.is_clustered)
            p->uid = shard_uid(sh, p->hold);
        p->msg->uid = p->uid;
        p->msg->look = p->look & (DELIVER_PACED | DELIVER_REPEAT);
    }
    return p->msg;
}

struct pending *publication_wait(struct publication *p)
{
    if (p->pending)
        return pending_ref(p->pending);
    if (p->rx) {
        p->pending = pending_new_arrival(p->rx, p->rx_index);
        return pending_ref(p->pending);
    }
    if (!p->conn || p->m.qos == 0)
        return NULL;
    p->pending =
        pending_new(p->conn, p->m.qos == 1 ? PACKET_PUBACK : PACKET_PUBREC, p->packet_id, RC_SUCCESS);
    struct shard *sh = p->conn->shard;
    p->pending->sample_us = sh->sample_us;
    sh->sample_us = 0;
    return pending_ref(p->pending);
}

void publication_fini(struct shard *sh, struct publication *p)
{
    if (p->pending)
        pending_release(sh, p->pending, p->failed);
    msg_pool_unref(&sh->msg_pool, p->msg);
    p->pending = NULL;
    p->msg = NULL;
}
