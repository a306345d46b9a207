/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/listen_address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const struct sockaddr_in *as_ipv4(const struct sockaddr *addr)
{
    return (const struct sockaddr_in *)(const void *)addr;
}

static const struct sockaddr_in6 *as_ipv6(const struct sockaddr *addr)
{
    return (const struct sockaddr_in6 *)(const void *)addr;
}

uint16_t listen_address_port(const struct sockaddr *addr)
{
    return ntohs(addr->sa_family == AF_INET6 ? as_ipv6(addr)->sin6_port : as_ipv4(addr)->sin_port);
}

void listen_address_format(char *out, size_t size, const struct sockaddr *addr)
{
    char host[INET6_ADDRSTRLEN] = "?";
    if (addr->sa_family == AF_INET6) {
        inet_ntop(AF_INET6, &as_ipv6(addr)->sin6_addr, host, sizeof host);
        snprintf(out, size, "[%s]:%u", host, listen_address_port(addr));
    } else {
        inet_ntop(AF_INET, &as_ipv4(addr)->sin_addr, host, sizeof host);
        snprintf(out, size, "%s:%u", host, listen_address_port(addr));
    }
}

const char *listen_address_fault(int error)
{
    return error == EADDRINUSE      ? "the address is in use"
           : error == EADDRNOTAVAIL ? "the machine has no such address"
                                    : strerror(error);
}

/* Connecting a UDP socket sends nothing, and needs SO_BROADCAST for a broadcast address. */
bool listen_address_is_broadcast(const struct sockaddr *addr)
{
    const int fd = addr->sa_family == AF_INET ? socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
    if (fd < 0)
        return false;
    const bool is_broadcast = IN_MULTICAST(ntohl(as_ipv4(addr)->sin_addr.s_addr)) ||
                              (connect(fd, addr, sizeof(struct sockaddr_in)) != 0 && errno == EACCES);
    close(fd);
    return is_broadcast;
}

static bool is_wildcard(const struct sockaddr *addr)
{
    if (addr->sa_family == AF_INET)
        return as_ipv4(addr)->sin_addr.s_addr == htonl(INADDR_ANY);
    return IN6_IS_ADDR_UNSPECIFIED(&as_ipv6(addr)->sin6_addr);
}

static bool is_same_address(const struct sockaddr *a, const struct sockaddr *b)
{
    if (a->sa_family != b->sa_family || listen_address_port(a) != listen_address_port(b))
        return false;
    if (a->sa_family == AF_INET)
        return as_ipv4(a)->sin_addr.s_addr == as_ipv4(b)->sin_addr.s_addr;
    return IN6_ARE_ADDR_EQUAL(&as_ipv6(a)->sin6_addr, &as_ipv6(b)->sin6_addr);
}

bool listen_addresses_overlap(const struct sockaddr *a, const struct sockaddr *b)
{
    if (listen_address_port(a) != listen_address_port(b))
        return false;
    if (a->sa_family != b->sa_family) /* [::] takes IPv4 too; 0.0.0.0 takes no IPv6 */
        return is_wildcard(a->sa_family == AF_INET6 ? a : b);
    return is_wildcard(a) || is_wildcard(b) || is_same_address(a, b);
}

/* ---- the kernel's tables ---- */

/* Reads a line such as "0: 0100007F:075B 00000000:0000 0A ...". A host is written as words of 32 bits in the
 * machine's byte order. Returns false unless the line is that of a listening socket. */
static bool socket_line_read(struct sockaddr_storage *out, const char *line)
{
    char host[33], port[5], state[3];
    uint32_t words[4] = {0};
    if (sscanf(line, "%*s %32[0-9A-F]:%4s %*s %2s", host, port, state) != 3 ||
        strtoul(state, NULL, 16) != TCP_LISTEN)
        return false;
    const size_t n = strlen(host) / 8;
    for (size_t i = n; i--; host[8 * i] = 0)
        words[i] = (uint32_t)strtoul(host + 8 * i, NULL, 16);
    const uint16_t number = htons((uint16_t)strtoul(port, NULL, 16));
    struct sockaddr_in ipv4 = {.sin_family = AF_INET, .sin_port = number, .sin_addr.s_addr = words[0]};
    struct sockaddr_in6 ipv6 = {.sin6_family = AF_INET6, .sin6_port = number};
    memcpy(&ipv6.sin6_addr, words, sizeof words);
    if (n == 1)
        memcpy(out, &ipv4, sizeof ipv4);
    else
        memcpy(out, &ipv6, sizeof ipv6);
    return true;
}

/* The kernel lists the listening sockets first, so the connections are not read. */
static bool table_has_rival(const char *path, const struct sockaddr *addr, const struct sockaddr_storage *own,
                            size_t n)
{
    char line[256];
    struct sockaddr_storage found;
    bool has_rival = false;
    FILE *table = fopen(path, "re");
    if (!table)
        return false;
    const bool has_heading = fgets(line, sizeof line, table) != NULL;
    while (has_heading && !has_rival && fgets(line, sizeof line, table) && socket_line_read(&found, line)) {
        has_rival = listen_addresses_overlap((const struct sockaddr *)&found, addr);
        for (size_t i = 0; i < n; i++)
            has_rival &= !is_same_address((const struct sockaddr *)&found, (const struct sockaddr *)&own[i]);
    }
    fclose(table);
    return has_rival;
}

bool listen_address_has_rival(const struct sockaddr *addr, const struct sockaddr_storage *own, size_t n)
{
    return table_has_rival("/proc/self/net/tcp", addr, own, n) ||
           table_has_rival("/proc/self/net/tcp6", addr, own, n);
}
