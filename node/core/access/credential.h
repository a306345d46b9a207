/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_CREDENTIAL_H
#define COVEY_CORE_ACCESS_CREDENTIAL_H

/* How a client has logged in, as far as a review needs to know it (review.h). It has no password. Sessions
 * store it, and tunnels carry it. */

#include <stdint.h>

/* These numbers are stored. */
enum credential_kind {
    CREDENTIAL_UNKNOWN = 0, /* of an internal client, or from an earlier release; it is never reviewed */
    CREDENTIAL_OTHER = 1,   /* anonymous, or by a method that cannot look a user up by name */
    CREDENTIAL_FILE = 2,
    CREDENTIAL_BUILT_IN = 3,
    CREDENTIAL_SOURCE = 4,
    CREDENTIAL_KINDS
};

enum { CREDENTIAL_ORIGIN_MASK = 0xffffff };

struct credential {
    uint32_t password; /* a short hash of the stored password hash; 0: the method has none */
    /* A short hash of the source's name. For a built-in user, of the time at which it was created again after
     * a deletion; else 0. */
    uint32_t origin : 24;
    uint32_t kind : 4;            /* enum credential_kind */
    uint32_t has_assigned_id : 1; /* its CONNECT had no client id */
    uint32_t has_token_acl : 1;   /* its token, or an HTTP server, has given it an ACL */
    uint32_t is_name_checked : 1; /* publisher_properties may show its user name */
    uint32_t has_old_attrs : 1;   /* a review has found that a new login would get other attributes */
};

static inline uint64_t credential_pack(struct credential c)
{
    return (uint64_t)c.password << 32 | (uint32_t)c.origin << 8 | (uint32_t)c.has_old_attrs << 7 |
           (uint32_t)c.is_name_checked << 6 | (uint32_t)c.has_token_acl << 5 |
           (uint32_t)c.has_assigned_id << 4 | c.kind;
}

static inline struct credential credential_unpack(uint64_t packed)
{
    if ((packed & 15) >= CREDENTIAL_KINDS)
        return (struct credential){0};
    return (struct credential){.password = (uint32_t)(packed >> 32),
                               .origin = packed >> 8 & CREDENTIAL_ORIGIN_MASK,
                               .kind = packed & 15,
                               .has_assigned_id = packed >> 4 & 1,
                               .has_token_acl = packed >> 5 & 1,
                               .is_name_checked = packed >> 6 & 1,
                               .has_old_attrs = packed >> 7 & 1};
}

/* Returns true if the user is in a password file or in the built-in database. */
static inline bool credential_is_local(struct credential c)
{
    return c.kind == CREDENTIAL_FILE || c.kind == CREDENTIAL_BUILT_IN;
}

/* Returns true if `now` belongs to a user who has the name of a deleted one, and another hash. Only a
 * verifier (verifier.h) can then show that it is the same user. One who has moved to another method or source
 * needs no such proof. `is_deleted`: a review has found the deletion. The built-in database shows it also
 * without one. */
static inline bool credential_may_be_of_new_user(struct credential old, bool is_deleted,
                                                 struct credential now)
{
    if (old.kind != now.kind || old.password == now.password)
        return false;
    if (old.kind == CREDENTIAL_BUILT_IN)
        return is_deleted || (now.origin && now.origin != old.origin);
    return is_deleted && now.origin == old.origin;
}

#endif
