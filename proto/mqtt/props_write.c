/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/mqtt/props_write.h"

void props_put_user(struct buffer *out, struct bytes name, struct bytes value)
{
    uint8_t *at = buffer_add(out, 1 + 2 + (size_t)name.n + 2 + value.n);
    *at++ = PROP_USER;
    at = bytes_put(be16_put(at, (uint16_t)name.n), name);
    bytes_put(be16_put(at, (uint16_t)value.n), value);
}

void props_put_except(struct buffer *out, struct bytes block,
                      bool (*is_dropped)(const void *ctx, const struct prop *prop), const void *ctx)
{
    struct props it;
    struct prop prop;
    struct fault fault;
    props_init(&it, block, PROPS_OF_MESSAGE);
    for (const uint8_t *from = it.c.p; props_more(&it) && props_next(&it, &prop, &fault); from = it.c.p)
        if (!is_dropped(ctx, &prop))
            buffer_put(out, bytes_of(from, (size_t)(it.c.p - from)));
}
