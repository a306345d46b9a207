/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/bans_change.h"

#include "node/core/clock/own_time.h"
#include "node/kit/hlc.h"
#include "node/mesh/clocks.h"
#include "node/mesh/mesh_i.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Bans between nodes: each change of this node to every peer as it is made, everything when a conversation
 * begins anew. Shard 0 has the table and decides what is newer. Nodes that have never met may be of different
 * clusters: then those of one count. */

void bans_on_reset(struct mesh *m, struct peer *p)
{
    if (!(p->features & RPC_FEATURE_BANS))
        return;
    if (p->meeting == PEER_NEVER_LINKED)
        p->meeting = PEER_AWAITED;
    if (!p->is_known) {
        p->is_known = true;
        mesh_call(m, 0, bans_on_stranger, NULL, NULL);
    }
    struct ban_mail *ask = ban_mail_new(bytes_of(NULL, 0));
    ask->to = p->id;
    ask->life = p->life;
    mesh_call(m, 0, bans_tell_all, free, ask);
}

void mesh_peer_met(struct mesh *m, const char *node)
{
    bool is_awaiting = false;
    for (uint32_t i = 0; i < m->peers_end; i++) {
        struct peer *p = m->peers[i];
        if (!p || p->meeting != PEER_AWAITED)
            continue;
        if (strcmp(peer_name(p), node) == 0)
            p->meeting = PEER_MET;
        else
            is_awaiting = true;
    }
    if (!is_awaiting)
        mesh_call(m, 0, bans_let_go, NULL, NULL);
}

/* Returns the body of b with its times moved by ms, as a view of the scratch buffer. */
static struct bytes bans_shifted(struct mesh *m, struct rpc_bans *b, uint64_t ms)
{
    for (uint32_t i = 0; i < b->n; i++)
        ban_shift(&b->items[i], ms);
    rpc_buf_reset(&m->scratch);
    rpc_bans_put(&m->scratch, b);
    return rpc_buf_bytes(&m->scratch);
}

/* Bans travel in the sender's own time. With 0.4.0 and earlier releases they have dates. */
static void bans_send(struct mesh *m, struct peer *p, struct bytes body)
{
    struct rpc_bans b;
    rpc_arena_reset(m->arena);
    if (!peer_tells_clock(p) && rpc_bans_read(&b, body, m->arena))
        body = bans_shifted(m, &b, (uint64_t)own_time_ahead(m->node));
    peer_send(m, p, RPC_BANS, body);
}

void bans_tell(struct mesh *m, struct ban_mail *mail)
{
    bool is_for_all = node_id_is_zero(&mail->to);
    for (uint32_t i = 0; i < m->peers_end; i++) {
        struct peer *p = m->peers[i];
        if (!p || !(p->features & RPC_FEATURE_BANS))
            continue;
        if (is_for_all || (node_id_eq(&p->id, &mail->to) && p->life == mail->life))
            bans_send(m, p, bytes_of(mail->body, mail->n));
    }
    free(mail);
}

bool bans_on_frame(struct mesh *m, struct peer *p, struct bytes body)
{
    struct rpc_bans b;
    if (!rpc_bans_read(&b, body, m->arena))
        return false;
    for (uint32_t i = 0; i < b.n; i++) {
        if (b.items[i].stamp >= HLC_STAMP_MAX)
            return false;
    }
    body =
        bans_shifted(m, &b, 0 - (peer_tells_clock(p) ? p->skew.ahead_ms : (uint64_t)own_time_ahead(m->node)));
    mesh_mail(m, 0, &(struct mail){.kind = MAIL_BANS, .arg = ban_mail_for_shard(m->node, body)});
    p->has_sent_bans |= !b.is_change && b.n < BANS_PIECE_MAX;
    return true;
}
