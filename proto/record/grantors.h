/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PROTO_GRANTORS_H
#define COVEY_PROTO_GRANTORS_H

/* Who has allowed a subscription or a will that no ACL entry matches. The grant counts only on a node that
 * has one of its grantors. A set of these bits is kept in a uint8_t. */

#include <stdint.h>

enum {
    GRANTOR_SERVER = 1, /* the authorization server */
    GRANTOR_PLUGIN = 2,
    GRANTOR_ANY = 3, /* the operator has made it, or release 0.4.0 or older has granted it */
};

/* Records and messages have a flag for a grant, which all releases read. Beside it they name the sole
 * grantor, or 0 for GRANTOR_ANY. */
static inline uint8_t grantors_sole(uint8_t grantors)
{
    return grantors == GRANTOR_ANY ? 0 : grantors;
}

static inline uint8_t grantors_read(bool is_granted, uint32_t sole)
{
    return !is_granted ? 0 : sole ? sole & GRANTOR_ANY : GRANTOR_ANY;
}

#endif
