/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_TENANT_H
#define COVEY_CORE_ACCESS_TENANT_H

/* A tenant is the attribute `tenant`. After the login, its client has the full id of proto/base/tenant_id.h,
 * so claims, tunnels, sessions and backups need not know about tenants. */

#include "proto/base/tenant_id.h"

struct conn;
struct session;
struct settings;

/* n is 0 before the login, and for a client without a tenant. */
struct bytes conn_tenant(const struct conn *c);
/* Returns true if the session has no tenant, and its listener has got tenants since the last login. */
bool session_lacks_tenant(const struct session *s);
/* Returns true if the session is a tenant's, and the whole topic or filter is not inside its mountpoint. */
bool tenant_excludes(const struct session *s, struct bytes topic);

/* Returns the first listener of a node's settings that has tenants, or NULL. */
const struct settings *tenants_listener_find(const struct settings *node);
/* Returns the tenant to which the node's listeners give a whole topic, as a view of it. n is 0 for none. */
struct bytes topic_tenant(const struct settings *node, struct bytes topic);

#endif
