/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_LIMITS_USER_CACHE_H
#define COVEY_LIMITS_USER_CACHE_H

/* A shard's direct-mapped cache of the users that it has looked up last. A hit saves the digest of the name,
 * the list of exceptions, and the lock of the node's table, for which the clients of one user would contend.
 */

#include "node/limits/usage.h"
#include "proto/base/hash.h"

enum { USER_CACHE_SLOTS = 1024, USER_CACHE_NAME_MAX = 55 /* longer names are not cached */ };

struct user_cache {
    uint64_t seed;
    struct user_slot {
        struct usage *usage; /* a reference */
        uint8_t name_n;      /* 0: the slot is empty */
        uint8_t name[USER_CACHE_NAME_MAX];
    } slots[USER_CACHE_SLOTS];
};

/* Returns the slot of a name, which may hold another one. */
static inline struct user_slot *user_cache_slot(struct user_cache *c, struct bytes name)
{
    return &c->slots[hash_bytes(name.p, name.n, c->seed) % USER_CACHE_SLOTS];
}

/* u is NULL, with an empty name, to empty the slot. */
static inline void user_slot_set(struct user_slot *slot, struct bytes name, struct usage *u)
{
    if (name.n > USER_CACHE_NAME_MAX)
        return;
    usage_unref(slot->usage);
    slot->usage = usage_ref(u);
    slot->name_n = (uint8_t)name.n;
    bytes_put(slot->name, name);
}

/* NULL is fine. */
static inline void user_cache_clear(struct user_cache *c)
{
    for (uint32_t i = 0; c && i < USER_CACHE_SLOTS; i++)
        user_slot_set(&c->slots[i], bytes_str(""), NULL);
}

#endif
