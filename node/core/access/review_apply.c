/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/review_apply.h"

#include "node/core/access/client_attrs.h"
#include "node/core/access/gate_i.h"
#include "node/core/access/mount_attrs.h"
#include "node/core/access/reserved_id.h"
#include "node/core/access/vet.h"
#include "node/core/conn.h"
#include "node/core/note.h"
#include "node/core/partition/tunnel/edge.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/session/will.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"

/* ---- rights ---- */

static void acl_replace(struct acl **place, struct acl *acl)
{
    struct acl *old = *place;
    *place = acl_ref(acl);
    acl_unref(old);
}

static void conn_rights_set(struct conn *c, const struct own_rights *rights)
{
    acl_replace(&conn_extra_get(c)->acl, rights->acl);
    conn_extra_trim(c);
    c->credential = rights->credential;
    c->is_superuser = rights->is_superuser;
}

/* A new number makes the cached verdicts of the session void. */
static void ident_rights_set(struct gate_ident *i, struct shard *sh, const struct own_rights *rights)
{
    if (!gate_ident_lacks_user(i) && rights->is_user_deleted)
        i->deleted_s = (uint32_t)(sh->wall_ms / 1000);
    else if (i->is_user_deleted && !rights->is_user_deleted)
        i->readings_full_s = 0;
    acl_replace(&i->own, rights->acl);
    i->credential = rights->credential;
    i->is_superuser = rights->is_superuser;
    i->is_user_deleted = rights->is_user_deleted;
    i->is_user_recreated = rights->is_user_recreated;
    i->number = ++sh->gate.ident_next;
}

void own_rights_set(struct session *s, const struct own_rights *rights)
{
    if (rights->acl || rights->is_user_deleted)
        gate_owner_note(s->shard, rights->acl);
    if (s->conn)
        conn_rights_set(s->conn, rights);
    if (s->ident)
        ident_rights_set(s->ident, s->shard, rights);
    if (s->is_proxy) {
        CHECK(s->conn);
        edge_on_rights(conn_extra(s->conn)->edge, rights->is_user_deleted);
        return;
    }
    for (uint32_t i = 0; i < s->subs_n; i++)
        sub_pass_reset(s->subs[i]);
    s->shard->exclusives.is_release_due |= rights->is_user_deleted;
    will_tell(s);
    if (session_is_persistent(s))
        persist_session(s);
    else if (s->is_will_recorded)
        persist_will(s);
}

void session_verifier_set(struct session *s, const char *verifier)
{
    if (!verifier || !session_is_persistent(s))
        return;
    if (s->is_proxy) {
        CHECK(s->conn);
        edge_on_verifier(conn_extra(s->conn)->edge, verifier);
    } else if (s->ident && !bytes_eq(gate_ident_verifier(s->ident), bytes_str(verifier))) {
        s->ident = gate_ident_with_verifier(s->ident, bytes_str(verifier));
        persist_session(s);
    }
}

/* ---- answers ---- */

static void conn_revoke(struct conn *c, const struct review *r)
{
    COUNT(c->shard, AUTH_REVOKED);
    c->outcomes |= r->rights.is_user_deleted ? CONN_USER_DELETED : 0;
    conn_drop_will(c);
    note_conn(c, JOURNAL_REVOKED, bytes_of(NULL, 0), r->code, r->refusal);
    conn_close(c, r->code, r->refusal,
               r->code == RC_ADMINISTRATIVE_ACTION ? CONN_END_KICKED : CONN_END_EXPIRED);
}

void review_attrs_settings(struct conn *c)
{
    const char *refusal = conn_attrs_are_outdated(c) ? attrs_settings_changed : conn_id_reservation(c);
    if (refusal)
        conn_revoke(c, &(struct review){.refusal = refusal, .code = RC_ADMINISTRATIVE_ACTION});
}

static void will_revoke(struct session *s)
{
    COUNT(s->shard, ACL_DENIED_WILL);
    will_drop(s);
    persist_session(s);
}

/* No login reaches the session of a user who has moved to another tenant or mountpoint. So it counts as that
 * of a deleted user, and keeps its last rights for the case that the move is undone. */
static void move_judge(const struct session *s, struct review *r)
{
    if (!r->new_attrs || !mount_attrs_exclude(s, r->attr_templates, bytes_str(r->new_attrs)))
        return;
    const struct own_rights last = own_rights_of_session(s);
    acl_replace(&r->rights.acl, last.acl);
    r->rights.is_superuser = last.is_superuser;
    r->rights.is_user_deleted = true;
    r->rights.is_user_recreated = false;
}

static void answer_apply(struct session *s, struct review *r)
{
    move_judge(s, r);
    session_verifier_set(s, r->new_verifier);
    if (r->refusal && s->conn) {
        /* The session's leader may be unable to find these out. */
        if ((r->rights.is_user_deleted || r->rights.credential.has_old_attrs) && s->expiry_s)
            own_rights_set(s, &r->rights);
        conn_revoke(s->conn, r);
        return;
    }
    if (r->refusal && s->will)
        will_revoke(s);
    const struct own_rights present = own_rights_of_session(s);
    if (!own_rights_equal(&present, &r->rights))
        own_rights_set(s, &r->rights);
}

bool review_now(struct session *s)
{
    const struct vet_ops *ops = s->shard->node->conf.vet;
    struct review r;
    review_fill(&r, s);
    ops->review(ops->ctx, &r);
    answer_apply(s, &r);
    review_fini(&r);
    return !r.is_incomplete;
}

void review_end(struct review *r)
{
    struct session *s = r->session;
    if (s) {
        s->ident->reviewed = NULL;
        r->session = NULL;
        answer_apply(s, r);
    }
    review_drop(r);
}
