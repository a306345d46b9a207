/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_TENANT_H
#define COVEY_CORE_SESSION_TENANT_H

/* The tenant of a session. A client's session has the tenant in its id. The id of a backlog names a group, so
 * a backlog has the tenant in its user name, in the same form: $tenant/acme/anna. */

#include "node/core/session/session.h"
#include "proto/base/tenant_id.h"

/* n is 0 if the session belongs to no tenant. */
static inline struct bytes session_tenant(const struct session *s)
{
    return client_id_tenant(s->is_backlog ? bytes_str(s->username) : session_id(s));
}

/* Returns the user name without a tenant. */
static inline struct bytes session_username_bare(const struct session *s)
{
    return s->is_backlog ? client_id_bare(bytes_str(s->username)) : bytes_str(s->username);
}

#endif
