/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/ws_origin.h"

#include "node/io/own_name.h"

#include <strings.h>

/* What stands behind "://"; empty: there is none. */
static struct bytes authority_of(struct bytes origin)
{
    const uint8_t *at = origin.n ? memmem(origin.p, origin.n, "://", 3) : NULL;
    return at ? bytes_of(at + 3, origin.n - (size_t)(at - origin.p) - 3) : (struct bytes){0};
}

bool ws_origin_is_valid(const char *text)
{
    struct bytes authority = authority_of(bytes_str(text));
    if (strcmp(text, "null") == 0)
        return true;
    return authority.n && authority.p != (const uint8_t *)text + 3 &&
           !strpbrk((const char *)authority.p, "/?#@* ");
}

static bool is_same(struct bytes a, struct bytes b)
{
    return a.n == b.n && (b.n == 0 || strncasecmp((const char *)a.p, (const char *)b.p, b.n) == 0);
}

bool ws_origin_allows(const struct io_ws_conf *conf, struct bytes origin, struct bytes host,
                      const uint8_t ip[16])
{
    struct bytes name = own_name_of(authority_of(origin));

    if (conf->has_all_origins || own_name_is(name, ip))
        return true;
    for (size_t i = 0; i < conf->origins_n; i++)
        if (is_same(origin, bytes_str(conf->origins[i])))
            return true;
    /* Whoever has a name in the DNS can let it point to a loopback address, and so to the machine of whoever
     * looks at his page. */
    return name.n && !own_address_is_loopback(ip) && is_same(name, own_name_of(host));
}
