/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_TICKET_H
#define COVEY_CORE_BACKLOG_TICKET_H

/* A QoS 2 job with a key takes a ticket along to its member, so that it can return to its place in the
 * backlog. The ticket is the message's origin, which No Local does not need for a shared subscription:
 *
 *     1 as in publication_origin() | 1 | declined: 1 bit | key: 30 bits | number: 23 bits | hops: 8 bits
 *
 * The number has the low bits of the job's number in the backlog. Earlier releases keep only the hops. */

#include <stdint.h>

#define TICKET_MARK     (3ull << 62)
#define TICKET_DECLINED (1ull << 61)
enum { TICKET_NUMBERS = 1 << 23, TICKET_KEYS = 1 << 30 };

static inline uint64_t ticket_of(uint64_t seq, uint32_t key, uint32_t hops)
{
    return TICKET_MARK | (uint64_t)(key % TICKET_KEYS) << 31 | seq % TICKET_NUMBERS << 8 | hops;
}

static inline bool origin_is_ticket(uint64_t origin)
{
    return (origin & TICKET_MARK) == TICKET_MARK;
}

static inline uint32_t ticket_number(uint64_t ticket)
{
    return (uint32_t)((ticket >> 8) % TICKET_NUMBERS);
}

static inline uint32_t ticket_key(uint64_t ticket)
{
    return (uint32_t)((ticket >> 31) % TICKET_KEYS);
}

#endif
