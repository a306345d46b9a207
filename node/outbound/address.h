/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_OUTBOUND_ADDRESS_H
#define COVEY_OUTBOUND_ADDRESS_H

/* Keeps connectors away from link-local addresses. Cloud providers serve a machine's credentials there, so
 * whoever may create a connector could otherwise reach them. */

#include <stddef.h>
#include <sys/socket.h>

/* Returns true for 169.254.0.0/16, also as an IPv4-mapped IPv6 address, and for fe80::/10. */
bool address_is_link_local(const struct sockaddr *a);

/* Returns true if `host` is a link-local address as text. Resolves no name. */
bool address_text_is_link_local(const char *host);

enum { ADDRESS_MAX = 64, ADDRESSES_MAX = 8 };
struct addresses {
    char text[ADDRESSES_MAX][ADDRESS_MAX];
    size_t n;
};
/* Resolves a host name into its permitted addresses, in the order in which to try them. Blocks. Returns false
 * and fills `error` if there is none. */
bool address_resolve(const char *host, bool allows_link_local, struct addresses *out, char *error,
                     size_t error_n);

#endif
