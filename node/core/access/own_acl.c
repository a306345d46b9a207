/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/own_acl.h"

#include "node/core/access/gate_ident.h"
#include "node/core/conn.h"
#include "node/core/session/session.h"

struct own_rights own_rights_of_conn(const struct conn *c)
{
    return (struct own_rights){conn_extra(c)->acl, c->credential, c->is_superuser, false, false};
}

struct own_rights own_rights_of_session(const struct session *s)
{
    const struct gate_ident *i = s->ident;
    if (s->conn)
        return own_rights_of_conn(s->conn);
    return i ? (struct own_rights){i->own, i->credential, i->is_superuser, i->is_user_deleted,
                                   i->is_user_recreated}
             : (struct own_rights){0};
}

bool own_rights_equal(const struct own_rights *a, const struct own_rights *b)
{
    return credential_pack(a->credential) == credential_pack(b->credential) &&
           a->is_superuser == b->is_superuser && a->is_user_deleted == b->is_user_deleted &&
           a->is_user_recreated == b->is_user_recreated &&
           (a->acl == b->acl || (a->acl && b->acl && bytes_eq(acl_text(a->acl), acl_text(b->acl))));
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
