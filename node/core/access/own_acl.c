/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/own_acl.h"

#include "node/core/access/gate_i.h"
#include "node/core/conn.h"
#include "node/core/partition/tunnel/edge.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/session/will.h"
#include "node/core/shard_i.h"

struct own_rights own_rights_of_conn(const struct conn *c)
{
    return (struct own_rights){conn_extra(c)->acl, c->credential, c->is_superuser, false};
}

struct own_rights own_rights_of_session(const struct session *s)
{
    const struct gate_ident *i = s->ident;
    if (s->conn)
        return own_rights_of_conn(s->conn);
    return i ? (struct own_rights){i->own, i->credential, i->is_superuser, i->is_user_deleted}
             : (struct own_rights){0};
}

bool own_rights_equal(const struct own_rights *a, const struct own_rights *b)
{
    return credential_pack(a->credential) == credential_pack(b->credential) &&
           a->is_superuser == b->is_superuser && a->is_user_deleted == b->is_user_deleted &&
           (a->acl == b->acl || (a->acl && b->acl && bytes_eq(acl_text(a->acl), acl_text(b->acl))));
}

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
static void ident_rights_set(struct gate_ident *i, struct gate *g, const struct own_rights *rights)
{
    acl_replace(&i->own, rights->acl);
    i->credential = rights->credential;
    i->is_superuser = rights->is_superuser;
    i->is_user_deleted = rights->is_user_deleted;
    i->number = ++g->ident_next;
}

void own_rights_set(struct session *s, const struct own_rights *rights)
{
    if (rights->acl || rights->is_user_deleted)
        gate_owner_note(s->shard, rights->acl);
    if (s->conn)
        conn_rights_set(s->conn, rights);
    if (s->ident)
        ident_rights_set(s->ident, &s->shard->gate, rights);
    if (s->is_proxy) {
        edge_on_rights(conn_extra(s->conn)->edge);
        return;
    }
    for (uint32_t i = 0; i < s->subs_n; i++)
        sub_pass_reset(s->subs[i]);
    will_tell(s);
    if (session_is_persistent(s))
        persist_session(s);
    else if (s->is_will_recorded)
        persist_will(s);
}

/* Each line of a token begins with `allow` or `deny`, and the part of the sources with another word. */
struct bytes own_acl_token_text(const struct acl *acl)
{
    const struct bytes text = acl_text(acl);
    struct bytes rest = text;
    while (bytes_starts(rest, bytes_str("allow ")) || bytes_starts(rest, bytes_str("deny "))) {
        const uint8_t *end = memchr(rest.p, '\n', rest.n);
        const size_t n = end ? (size_t)(end + 1 - rest.p) : rest.n;
        rest = bytes_of(rest.p + n, rest.n - n);
    }
    return bytes_of(text.p, text.n - rest.n);
}
