/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_TENANT_H
#define COVEY_CORE_ACCESS_TENANT_H

/* A tenant is the attribute `tenant`. After the login, its client has the full id of proto/base/tenant_id.h,
 * so claims, tunnels, sessions and backups need not know about tenants. */

#include "proto/base/tenant_id.h"

struct conn;
struct session;

/* n is 0 before the login, and for a client without a tenant. */
struct bytes conn_tenant(const struct conn *c);
/* Returns true if a client of an earlier release has chosen the prefix of tenants for this session's id. */
bool session_predates_tenants(const struct session *s);

#endif
