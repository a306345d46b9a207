/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/address.h"

#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

static bool is_link_local_4(const uint8_t a[4])
{
    return a[0] == 169 && a[1] == 254;
}

bool address_is_link_local(const struct sockaddr *a)
{
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
    uint8_t bytes[4];
    if (a->sa_family == AF_INET) {
        memcpy(&v4, a, sizeof v4);
        memcpy(bytes, &v4.sin_addr, sizeof bytes);
        return is_link_local_4(bytes);
    }
    if (a->sa_family != AF_INET6)
        return false;
    memcpy(&v6, a, sizeof v6);
    return IN6_IS_ADDR_LINKLOCAL(&v6.sin6_addr) ||
           (IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr) && is_link_local_4(v6.sin6_addr.s6_addr + 12));
}

bool address_text_is_link_local(const char *host)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *all;
    if (getaddrinfo(host, NULL, &hints, &all) != 0)
        return false;
    const bool is_link_local = address_is_link_local(all->ai_addr);
    freeaddrinfo(all);
    return is_link_local;
}

bool address_resolve(const char *host, bool allows_link_local, struct addresses *out, char *error,
                     size_t error_n)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *all;
    int e = getaddrinfo(host, NULL, &hints, &all);
    if (e) {
        snprintf(error, error_n, "%s", gai_strerror(e));
        return false;
    }
    out->n = 0;
    for (const struct addrinfo *a = all; a && out->n < ADDRESSES_MAX; a = a->ai_next)
        if (allows_link_local || !address_is_link_local(a->ai_addr))
            out->n += getnameinfo(a->ai_addr, a->ai_addrlen, out->text[out->n], ADDRESS_MAX, NULL, 0,
                                  NI_NUMERICHOST) == 0;
    freeaddrinfo(all);
    if (!out->n)
        snprintf(error, error_n, "the address is refused: it is link-local");
    return out->n > 0;
}
