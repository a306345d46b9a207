/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_CONN_UNACKED_H
#define COVEY_CORE_CONN_UNACKED_H

#include <stdint.h>

struct conn;

/* Estimates how many bytes from the client are still on their way to a disk or to another node. A packet
 * whose size is no longer known counts as packet_bytes. */
uint64_t conn_unacked_bytes(const struct conn *c, uint32_t packet_bytes);

#endif
