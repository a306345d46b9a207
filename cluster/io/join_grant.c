/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/io/join_grant.h"

static uint8_t *field_put(uint8_t *p, struct bytes b)
{
    return bytes_put(be16_put(p, (uint16_t)b.n), b);
}

uint8_t *join_member_put(uint8_t *p, const struct member *m)
{
    return field_put(net_addr_put(p, &m->addr), bytes_str(m->name));
}

uint32_t join_grant_put(uint8_t out[JOIN_GRANT_MAX], const struct join_grant *g)
{
    const struct bytes fields[] = {g->cluster, g->without_majority, g->secret, g->members};
    uint8_t *p = out;
    *p++ = !g->is_expired;
    for (size_t i = 0; !g->is_expired && i < sizeof fields / sizeof *fields; i++) {
        if (2 + (size_t)fields[i].n > (size_t)(out + JOIN_GRANT_MAX - p))
            return 0;
        p = field_put(p, fields[i]);
    }
    return (uint32_t)(p - out);
}

bool join_grant_read(struct join_grant *out, struct bytes b)
{
    struct cursor c = cursor_of(b);
    uint8_t is_granted;
    if (!cursor_u8(&c, &is_granted) || is_granted > 1)
        return false;
    *out = (struct join_grant){.is_expired = !is_granted};
    return out->is_expired ||
           (cursor_lenbytes(&c, &out->cluster) && cursor_lenbytes(&c, &out->without_majority) &&
            cursor_lenbytes(&c, &out->secret) && cursor_lenbytes(&c, &out->members));
}

bool join_grant_has_name(const struct join_grant *g, const char *name, const struct net_addr *own)
{
    struct bytes addr_bytes, member_name;
    struct net_addr addr;
    for (struct cursor c = cursor_of(g->members); cursor_bytes(&c, NET_ADDR_N, &addr_bytes) &&
                                                  net_addr_read(&addr, addr_bytes) &&
                                                  cursor_lenbytes(&c, &member_name);)
        if (bytes_eq(member_name, bytes_str(name)) && !net_addr_eq(&addr, own))
            return true;
    return false;
}
