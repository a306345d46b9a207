/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BASE_TENANT_ID_H
#define COVEY_BASE_TENANT_ID_H

/* The client `dev1` of the tenant `acme` has the full id `$tenant/acme/dev1` in the store, in the cluster and
 * for operators. A tenant's name is one topic level. While tenants are off, any client may choose such an id,
 * so the prefix alone does not prove a tenant. */

#include "proto/base/bytes.h"
#include "proto/base/mem.h"

#define TENANT_ID_PREFIX "$tenant/"
enum { TENANT_ID_PREFIX_BYTES = sizeof TENANT_ID_PREFIX - 1 };

static inline bool client_id_has_tenant_prefix(struct bytes id)
{
    return bytes_starts(id, bytes_of(TENANT_ID_PREFIX, TENANT_ID_PREFIX_BYTES));
}

/* Returns the tenant of a full id, as a view of the id. n is 0 if the id belongs to no tenant. */
static inline struct bytes client_id_tenant(struct bytes id)
{
    if (!id.p || !client_id_has_tenant_prefix(id))
        return bytes_of(NULL, 0);
    const uint8_t *name = id.p + TENANT_ID_PREFIX_BYTES;
    const uint8_t *end = memchr(name, '/', id.n - TENANT_ID_PREFIX_BYTES);
    return end && end != name ? bytes_of(name, (size_t)(end - name)) : bytes_of(NULL, 0);
}

/* Returns the end of a full id, or all of an id of another form. */
static inline struct bytes client_id_bare(struct bytes id)
{
    const struct bytes tenant = client_id_tenant(id);
    const uint32_t skipped = TENANT_ID_PREFIX_BYTES + tenant.n + 1;
    return tenant.n ? bytes_of(id.p + skipped, id.n - skipped) : id;
}

/* Returns the id that the client itself knows. */
static inline struct bytes client_id_own(struct bytes id, bool has_tenant)
{
    return has_tenant ? client_id_bare(id) : id;
}

static inline size_t client_id_full_size(struct bytes tenant, struct bytes bare)
{
    return (size_t)TENANT_ID_PREFIX_BYTES + tenant.n + 1 + bare.n;
}

/* Writes the full id to out, which has client_id_full_size() bytes, and returns a view of it. */
static inline struct bytes client_id_full(uint8_t *out, struct bytes tenant, struct bytes bare)
{
    uint8_t *end = bytes_put(bytes_put(out, bytes_str(TENANT_ID_PREFIX)), tenant);
    *end++ = '/';
    return bytes_of(out, (size_t)(bytes_put(end, bare) - out));
}

/* Returns the full id as a string, from malloc(). Limits and bans name a tenant's user in this form too. */
static inline char *client_id_full_new(struct bytes tenant, struct bytes bare)
{
    uint8_t *full = mem_zalloc(client_id_full_size(tenant, bare) + 1);
    client_id_full(full, tenant, bare);
    return (char *)full;
}

#endif
