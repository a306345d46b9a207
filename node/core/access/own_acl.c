/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/own_acl.h"

#include "node/core/access/gate_i.h"
#include "node/core/conn.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"

/* A new number makes the remembered verdicts of the session void. */
static void session_rights_set(struct session *s, struct acl *acl, bool is_superuser)
{
    if (s->ident) {
        acl_unref(s->ident->own);
        s->ident->own = acl_ref(acl);
        s->ident->is_superuser = is_superuser;
        s->ident->number = ++s->shard->gate.ident_next;
    }
    for (uint32_t i = 0; i < s->subs_n; i++)
        sub_pass_reset(s->subs[i]);
    if (session_is_persistent(s))
        persist_session(s);
}

bool own_acl_may_change(const struct own_acl_watch *w)
{
    return w->conn && (w->conn->state == CONN_OPEN || w->conn->state == CONN_EDGE);
}

void own_acl_revoke(struct conn *c, const char *why)
{
    conn_close(c, RC_NOT_AUTHORIZED, why, CONN_END_EXPIRED);
}

void own_acl_replace(struct conn *c, struct acl *acl, bool is_superuser)
{
    struct conn_extra *x = conn_extra_get(c);
    acl_unref(x->acl);
    x->acl = acl_ref(acl);
    c->is_superuser = is_superuser;
    if (acl)
        gate_owner_note(c->shard, acl);
    if (c->state == CONN_EDGE)
        conn_close(c, RC_ADMINISTRATIVE_ACTION, "The client's rights have changed; connect again",
                   CONN_END_KICKED);
    else if (c->session)
        session_rights_set(c->session, acl, is_superuser);
}

void own_acl_on_denied(const struct conn *c)
{
    struct own_acl_watch *w = c ? conn_extra(c)->watch : NULL;
    if (w)
        w->on_denied(w);
}

void own_acl_watch_end(struct own_acl_watch *w)
{
    if (!w)
        return;
    w->conn = NULL;
    w->on_end(w);
}
