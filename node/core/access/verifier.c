/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/verifier.h"

#include "node/core/access/gate_ident.h"
#include "node/core/access/own_acl.h"
#include "node/core/conn.h"
#include "node/core/session/session.h"
#include "proto/base/mem.h"
#include "proto/mqtt/packet.h"

#include <stdlib.h>

const struct verification *verification_of(const struct conn *c)
{
    static const struct verification none;
    return conn_extra(c)->verification ? conn_extra(c)->verification : &none;
}

struct verification *verification_get(struct conn *c)
{
    struct conn_extra *x = conn_extra_get(c);
    if (!x->verification)
        x->verification = mem_zalloc(sizeof *x->verification);
    return x->verification;
}

void verification_end(struct conn *c)
{
    struct verification *v = c->extra ? c->extra->verification : NULL;
    if (!v)
        return;
    free(v->verifier);
    free(v->checked);
    free(v);
    c->extra->verification = NULL;
    conn_extra_trim(c);
}

static bool session_has_verifier(const struct session *s, const char *verifier)
{
    return verifier && *verifier && bytes_eq(gate_ident_verifier(s->ident), bytes_str(verifier));
}

/* Returns true if the client is a new user unless its password shows otherwise. */
static bool login_needs_proof(const struct session *s, const struct conn *c)
{
    const struct own_rights has = own_rights_of_session(s);
    return credential_may_be_of_new_user(has.credential, has.is_user_deleted, c->credential);
}

/* Returns true if the session's user was deleted, and a password of any method can be compared with its own.
 */
static bool deleted_password_is_known(const struct session *s, const struct conn *c)
{
    const struct own_rights has = own_rights_of_session(s);
    return has.is_user_deleted && has.credential.password != c->credential.password &&
           gate_ident_verifier(s->ident).n;
}

bool verification_finds_new_user(const struct session *s, const struct conn *c)
{
    const struct verification *v = verification_of(c);
    if (session_has_verifier(s, v->verifier))
        return false;
    if (session_has_verifier(s, v->checked))
        return !v->password_fits && (login_needs_proof(s, c) || deleted_password_is_known(s, c));
    return login_needs_proof(s, c);
}

struct bytes verifier_to_check(const struct session *s, const struct conn *c, const struct connect *k)
{
    const struct verification *v = verification_of(c);
    const bool is_due =
        s && !k->clean_start && k->has_password && !k->auth_method.p &&
        (login_needs_proof(s, c) || deleted_password_is_known(s, c)) &&
        bytes_eq(bytes_str(s->username), c->username ? bytes_str(c->username) : k->username) &&
        !session_has_verifier(s, v->verifier) && !session_has_verifier(s, v->checked);
    return is_due ? gate_ident_verifier(s->ident) : bytes_of(NULL, 0);
}
