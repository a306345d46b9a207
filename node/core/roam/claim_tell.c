/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/claim_tell.h"

#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

/* What is given from here on is newer, also where the stamp is of another node's clock. */
static void see(const struct session *s)
{
    if (s->stamp < HLC_STAMP_MAX)
        hlc_see(&s->shard->node->hlc, s->stamp);
}

static void tell_id(struct shard *sh, enum mail_kind kind, struct bytes client_id, uint64_t stamp)
{
    if (!sh->node->conf.is_clustered || !peers_any(&sh->node->peers))
        return;
    struct held *h = mem_alloc(sizeof *h + client_id.n);
    *h = (struct held){.stamp = stamp, .shard = sh->number, .client_id_n = (uint16_t)client_id.n};
    bytes_put(h->client_id, client_id);
    mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = kind, .arg = h});
}

static void tell(const struct session *s, enum mail_kind kind)
{
    see(s);
    tell_id(s->shard, kind, session_id(s), s->stamp);
}

void claim_tell_held(struct session *s)
{
    struct shard *sh = s->shard;
    see(s);
    s->stamp = hlc_now(&sh->node->hlc, sh->wall_ms);
    tell(s, MAIL_HELD);
}

void claim_tell_again(const struct session *s)
{
    tell(s, MAIL_HELD);
}

void claim_tell_unheld(const struct session *s)
{
    tell(s, MAIL_UNHELD);
}

void claim_tell_unused(struct shard *sh, struct bytes client_id, uint64_t stamp)
{
    if (stamp)
        tell_id(sh, MAIL_UNHELD, client_id, stamp);
}
