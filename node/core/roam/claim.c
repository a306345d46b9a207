/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/claim.h"

#include "node/core/conn_i.h"
#include "node/core/access/login_order.h"
#include "node/core/access/owner.h"
#include "node/core/access/parked.h"
#include "node/core/mount.h"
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

bool claim_begin(struct conn *c, const struct connect *k, const uint8_t *body, uint32_t n)
{
    struct shard *sh = c->shard;
    enum reason code = RC_SUCCESS;
    const char *why;
    struct mount *mount =
        mount_new(sh, c->settings->mountpoint, c, k->client_id, connect_username(c, k), &code, &why);
    if (code != RC_SUCCESS)
        return connect_refuse(c, code, why);
    const struct owner who = owner_of_client(c, k, mount);
    uint64_t token = sh->claims.next++ * NODE_SHARDS_MAX + sh->number;
    parked_new(&sh->claims.waiting, c, token, body, n)->on_gone = give_up;
    struct claim_order *o = mem_alloc(sizeof *o + k->client_id.n + owner_size(&who));
    *o = (struct claim_order){.token = token,
                              .shard = sh->number,
                              .waited_ms = login_waited_ms(c),
                              .clean_start = k->clean_start,
                              .client_id_n = (uint16_t)k->client_id.n,
                              .owner_n = (uint32_t)owner_size(&who)};
    owner_put(bytes_put(o->client_id, k->client_id), &who);
    free(mount);
    mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_CLAIM, .arg = o});
    return true;
}

void claim_on_answer(struct shard *sh, void *arg)
{
    struct claim_answer a = *(struct claim_answer *)arg;
    free(arg);
    struct parked *p = parked_take(&sh->claims.waiting, a.token);
    if (!p)
        return;
    if (p->conn && a.is_denied) {
        connect_again(sh, p->body, p->n);
        if (a.is_superseded)
            login_refuse_superseded(p->conn);
        else
            connect_refuse(p->conn, RC_CLIENT_ID_NOT_VALID, owner_is_other);
    } else if (p->conn && a.is_outdated) {
        conn_close(p->conn, RC_SESSION_TAKEN_OVER, NULL, CONN_END_TAKEN_OVER);
    } else if (p->conn) {
        p->conn->replaces_remote = a.was_same_user;
        connect_resume(p->conn, p->body, p->n, a.stamp);
    }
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
        if (!s->partition && (s->conn || s->is_in_doubt))
            fn(ctx, s);
        will_tell(s);
    }
}
