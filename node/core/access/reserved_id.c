/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/reserved_id.h"

#include "node/core/access/tenant.h"
#include "node/core/history/state.h"
#include "node/core/session/session.h"

static const char reserved_for_tenants[] =
    "Client Identifiers that begin with " TENANT_ID_PREFIX " are reserved for tenants";

static const char *id_reservation(const struct settings *node, struct bytes id)
{
    if (client_id_has_tenant_prefix(id))
        return tenants_listener_find(node) ? reserved_for_tenants : NULL;
    if (client_id_is_history(id) &&
        history_definition_find(node, bytes_of(id.p + HISTORY_PREFIX_N, id.n - HISTORY_PREFIX_N)))
        return "This Client Identifier is reserved for a history";
    return NULL;
}

const char *session_id_reservation(const struct settings *node, const struct session *s)
{
    return s->has_tenant || s->is_history ? NULL : id_reservation(node, session_id(s));
}

const char *reserved_id_refusal(const struct conn *c, struct bytes id)
{
    if (c->settings->has_tenants) /* the full id will be that of no history */
        return client_id_has_tenant_prefix(id) ? reserved_for_tenants : NULL;
    const char *why = id_reservation(c->shard->settings, id);
    if (!why && peers_get(&c->shard->node->peers.trusting_prefixes))
        return "This Client Identifier is reserved while a node of the cluster may run release 0.4.0";
    return why;
}

const char *conn_id_reservation(const struct conn *c)
{
    return c->session && !c->is_tunnel ? session_id_reservation(c->shard->settings, c->session) : NULL;
}

bool settings_reserve_more_ids(const struct settings *before, const struct settings *after)
{
    for (uint32_t i = 0; i < after->histories_n; i++)
        if (!history_definition_find(before, bytes_str(after->histories[i].name)))
            return true;
    return tenants_listener_find(after) && !tenants_listener_find(before);
}

void reserved_id_log(const struct session *s)
{
    char id[LOG_ESCAPED_MAX];
    const char *why = session_id_reservation(s->shard->settings, s);
    if (why)
        LOG(s->shard->node->conf.log, LOG_WARNING, "session cannot be resumed client_id=\"%s\" why=\"%s\"",
            log_escape(id, session_id(s)), why);
}

void session_displace(struct session *s)
{
    static const char why[] = "A tenant or a history needs this Client Identifier";
    struct shard *sh = s->shard;
    const uint32_t slot = s->slot;
    const uint64_t number = s->number;
    char id[LOG_ESCAPED_MAX];
    LOG(sh->node->conf.log, LOG_WARNING, "session discarded client_id=\"%s\" why=\"%s\"",
        log_escape(id, session_id(s)), why);
    if (s->conn)
        conn_close(s->conn, RC_ADMINISTRATIVE_ACTION, why, CONN_END_KICKED);
    else if (s->awaits_edge)
        session_give_up_edge(s);
    s = slotmap_at(&sh->session_slots, slot);
    if (!s || s->number != number) /* it has ended with its connection */
        return;
    COUNT(sh, SESSION_DISCARDED);
    session_end(s);
}
