/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/proven_hashes.h"

#include "proto/base/hash.h"

/* The upper half of a slot identifies the stored hash. The lower half covers its salt and algorithm too. */
static uint64_t proven_slot_of(uint32_t origin, const struct source_user *u, uint32_t *at)
{
    const uint64_t stored = hash_bytes(u->revision, strlen(u->revision), origin);
    *at = (uint32_t)stored % PROVEN_HASHES_N;
    return (stored >> 32 << 32) | (uint32_t)hash_bytes(u->hash, strlen(u->hash), origin);
}

void proven_hashes_add(struct proven_hashes *p, uint32_t origin, const struct source_user *u)
{
    uint32_t at;
    if (!u->hash)
        return;
    const uint64_t slot = proven_slot_of(origin, u, &at);
    __atomic_store_n(&p->slots[at], slot, __ATOMIC_RELAXED);
}

bool proven_hashes_contradict(const struct proven_hashes *p, uint32_t origin, const struct source_user *u)
{
    uint32_t at;
    if (!u->hash)
        return false;
    const uint64_t now = proven_slot_of(origin, u, &at);
    const uint64_t proven = __atomic_load_n(&p->slots[at], __ATOMIC_RELAXED);
    return now != proven && now >> 32 == proven >> 32;
}
