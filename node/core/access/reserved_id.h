/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_RESERVED_ID_H
#define COVEY_CORE_ACCESS_RESERVED_ID_H

/* The client ids that a node reserves while it uses a feature: all that begin with $tenant/ if a listener has
 * tenants, and $history/NAME for each history that it defines. Other nodes may have other settings, so the
 * sessions of tenants and histories are protected by the kind of their owner instead (owner.h). */

#include "node/core/settings.h"
#include "proto/base/tenant_id.h"

struct conn;
struct session;

static inline bool client_id_is_reservable(struct bytes id)
{
    return client_id_has_tenant_prefix(id) || client_id_is_history(id);
}

/* Returns why a CONNECT may not bring this reservable id, or NULL if it may. */
const char *reserved_id_refusal(const struct conn *c, struct bytes id);
/* Returns why the settings now reserve the id of this client, or NULL. A tunnel is left to its edge. */
const char *conn_id_reservation(const struct conn *c);
/* Returns why these settings reserve the id that the session's client has chosen, or NULL. */
const char *session_id_reservation(const struct settings *node, const struct session *s);
bool settings_reserve_more_ids(const struct settings *before, const struct settings *after);
/* Logs a warning if the settings reserve the id that the session's client has chosen. */
void reserved_id_log(const struct session *s);
/* Ends a client's session and its connection, because a tenant or a history needs the id. */
void session_displace(struct session *s);

#endif
