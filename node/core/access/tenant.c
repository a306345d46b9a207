/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/tenant.h"

#include "node/core/access/client_attrs.h"
#include "node/core/access/gate_ident.h"
#include "node/core/session/session.h"

struct bytes conn_tenant(const struct conn *c)
{
    return attrs_find(conn_attrs(c), bytes_str(ATTR_TENANT));
}

bool session_predates_tenants(const struct session *s)
{
    return client_id_has_tenant_prefix(session_id(s)) &&
           (!s->mount || (s->ident && !s->ident->is_partial && !s->ident->attrs_digest));
}
