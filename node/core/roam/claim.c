/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/claim.h"

#include "node/core/conn_i.h"
#include "node/core/access/parked.h"
#include "node/core/shard_i.h"
#include "node/core/session/session.h"
#include "node/core/session/will.h"
#include "proto/base/mem.h"

#include <stdlib.h>

void claims_init(struct claims *c)
{
    list_init(&c->waiting);
    c->next = 1;
}

void claims_fini(struct claims *c)
{
    parked_free_all(&c->waiting);
}

bool claim_is_needed(const struct shard *sh, struct bytes client_id)
{
    const struct node *n = sh->node;
    if (!n->conf.is_clustered || !peers_may_answer(&n->peers))
        return false;
    const struct session *s = session_find((struct shard *)(uintptr_t)sh, client_id);
    return s == NULL || s->link_changes != shard_link_changes(sh);
}

static void give_up(struct shard *sh, uint64_t token)
{
    const struct claim_order o = {.token = token, .is_given_up = true};
    mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_CLAIM, .arg = mem_dup(&o, sizeof o)});
}

void claim_begin(struct conn *c, const struct connect *k, const uint8_t *body, uint32_t n)
{
    struct shard *sh = c->shard;
    uint64_t token = sh->claims.next++ * NODE_SHARDS_MAX + sh->number;
    parked_new(&sh->claims.waiting, c, token, body, n)->on_gone = give_up;
    struct claim_order *o = mem_alloc(sizeof *o + k->client_id.n);
    *o = (struct claim_order){.token = token,
                              .shard = sh->number,
                              .clean_start = k->clean_start,
                              .client_id_n = (uint16_t)k->client_id.n};
    bytes_put(o->client_id, k->client_id);
    mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_CLAIM, .arg = o});
}

void claim_on_answer(struct shard *sh, void *arg)
{
    struct claim_answer a = *(struct claim_answer *)arg;
    free(arg);
    struct parked *p = parked_take(&sh->claims.waiting, a.token);
    if (!p)
        return;
    if (p->conn && a.is_outdated)
        conn_close(p->conn, RC_SESSION_TAKEN_OVER, NULL, CONN_END_TAKEN_OVER);
    else if (p->conn)
        connect_resume(p->conn, p->body, p->n, a.stamp);
    parked_free(p);
}

void claim_each(struct shard *sh, struct claim_walk *w, uint32_t max,
                void (*fn)(void *ctx, const struct session *s), void *ctx)
{
    uint32_t mask = ptrtab_slots(&sh->sessions) ? ptrtab_slots(&sh->sessions)->mask : 0;
    if (mask != w->mask)
        *w = (struct claim_walk){.mask = mask};
    for (uint32_t n = 0; n < max; n++) {
        struct session *s = ptrtab_next(&sh->sessions, &w->at);
        if (!s) {
            w->is_over = true;
            return;
        }
        if (!s->partition && (s->conn || s->reports_loss))
            fn(ctx, s);
        if (session_has_unreported_loss(s)) { /* the arbiter objects if it knows a newer connection */
            sh->loss_report_ms = sh->wall_ms + SESSION_MEET_MS;
            session_timer_start(s);
        }
        will_tell(s);
    }
}
