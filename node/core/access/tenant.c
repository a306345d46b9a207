/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/tenant.h"

#include "node/core/access/bans_change.h"
#include "node/core/access/client_attrs.h"
#include "node/core/access/gate_ident.h"
#include "node/core/conn_i.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"

struct bytes conn_tenant(const struct conn *c)
{
    return attrs_find(conn_attrs(c), bytes_str(ATTR_TENANT));
}

static bool on_full_id(struct conn *c, struct connect *k, uint8_t *body, uint32_t n)
{
    return ban_stops(c, k) ? connect_refuse_banned(c) : connect_vetted(c, k, body, n);
}

bool tenant_connect(struct conn *c, const struct connect *sent, const uint8_t *body, uint32_t n)
{
    char assigned[CONNECT_ASSIGNED_MAX];
    const struct bytes tenant = conn_tenant(c);
    const struct bytes bare = sent->client_id.n ? sent->client_id : connect_id_assign(c->shard, assigned);
    if (client_id_full_size(tenant, bare) > UINT16_MAX)
        return connect_refuse(c, RC_CLIENT_ID_NOT_VALID, "The Client Identifier is too long");
    uint8_t *full = mem_alloc(client_id_full_size(tenant, bare));
    const bool go_on =
        connect_with_id(c, sent, bytes_of(body, n), client_id_full(full, tenant, bare), on_full_id);
    free(full);
    return go_on;
}

bool session_predates_tenants(const struct session *s)
{
    return client_id_has_tenant_prefix(session_id(s)) &&
           (!s->mount || (s->ident && !s->ident->is_partial && !s->ident->attrs_digest));
}
