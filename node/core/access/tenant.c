/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/tenant.h"

#include "node/core/access/client_attrs.h"
#include "node/core/publication_tenant.h"
#include "node/core/session/session.h"

struct bytes conn_tenant(const struct conn *c)
{
    return attrs_tenant(conn_attrs(c));
}

bool session_lacks_tenant(const struct session *s)
{
    const struct settings *listener = session_tenant(s).n ? NULL : session_listener_find(s);
    return listener && listener->has_tenants;
}

bool tenant_excludes(const struct session *s, struct bytes topic)
{
    const struct bytes mount = session_tenant_mount(s);
    return mount.n && !bytes_starts(topic, mount);
}

const struct settings *tenants_listener_find(const struct settings *node)
{
    for (uint32_t i = 0; i < node->listeners_n; i++)
        if (node->listeners[i].has_tenants)
            return &node->listeners[i];
    return NULL;
}

struct bytes topic_tenant(const struct settings *node, struct bytes topic)
{
    for (uint32_t i = 0; i < node->listeners_n; i++) {
        if (!node->listeners[i].has_tenants)
            continue;
        const struct bytes root = mount_tenants_root(node->listeners[i].mountpoint);
        const uint8_t *end =
            bytes_starts(topic, root) ? memchr(topic.p + root.n, '/', topic.n - root.n) : NULL;
        if (end)
            return bytes_of(topic.p + root.n, (size_t)(end - topic.p) - root.n);
    }
    return bytes_of(NULL, 0);
}
