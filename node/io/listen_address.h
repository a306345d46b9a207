/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_LISTEN_ADDRESS_H
#define COVEY_IO_LISTEN_ADDRESS_H

/* The IPv4 and IPv6 addresses of listening sockets: their text, their conflicts, and who else has them. */

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

uint16_t listen_address_port(const struct sockaddr *addr);
/* Writes "127.0.0.1:1883" or "[::]:1883". */
void listen_address_format(char *out, size_t size, const struct sockaddr *addr);
/* Explains an errno of bind(). */
const char *listen_address_fault(int error);
/* Whether this is a broadcast or multicast address of IPv4, which can be bound but takes no connections. */
bool listen_address_is_broadcast(const struct sockaddr *addr);
/* Whether sockets at both addresses would conflict. */
bool listen_addresses_overlap(const struct sockaddr *a, const struct sockaddr *b);
/* Whether a socket listens at an address that overlaps `addr`, and is none of the n addresses in `own`.
 * Reads the kernel's tables in /proc, and returns false without them. */
bool listen_address_has_rival(const struct sockaddr *addr, const struct sockaddr_storage *own, size_t n);

#endif
