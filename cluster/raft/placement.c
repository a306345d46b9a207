/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/placement.h"

#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>

/* The finalizer of SplitMix64. */
static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ull;
    x = (x ^ x >> 27) * 0x94d049bb133111ebull;
    return x ^ x >> 31;
}

uint64_t placement_key(const char *name)
{
    uint8_t digest[crypto_generichash_BYTES_MIN];
    if (!name || !*name)
        return 0;
    crypto_generichash(digest, sizeof digest, (const uint8_t *)name, strlen(name), NULL, 0);
    return be64_get(digest) | 1;
}

uint64_t placement_score(uint32_t group, uint64_t member)
{
    return mix(member ^ mix(group + 1ull));
}

enum {
    PENALTY_CAN_WAIT = 1, /* it reaches the lower bound without this group */
    PENALTY_ENOUGH = 2,   /* it has reached the lower bound, and the others need all copies that are left */
    PENALTY_FULL = 4,
    PENALTY_ZONE_TAKEN = 8,
    PENALTY_FALLBACK = 16,
    PENALTY_NEVER = 32,
};

struct load {
    uint32_t copies, leads;
};

struct plan {
    const struct candidate *candidates;
    struct load *loads; /* of each candidate, by the groups so far */
    uint32_t n;
    uint32_t groups_left; /* with this one */
    uint32_t copies_min;
    struct load max;
    bool is_asked; /* the candidates' states are those of this group */
};

/* The copies that a candidate needs to reach the lower bound. */
static uint32_t deficit(const struct plan *p, uint32_t i)
{
    return p->loads[i].copies < p->copies_min ? p->copies_min - p->loads[i].copies : 0;
}

static bool has_spare_copies(const struct plan *p, uint32_t count)
{
    uint32_t needed = 0;
    for (uint32_t i = 0; i < p->n; i++)
        needed += deficit(p, i);
    return needed < CONFIG_VOTERS * p->groups_left - count;
}

static unsigned penalty(const struct plan *p, uint32_t i, const uint32_t *chosen, uint32_t count,
                        bool has_spare)
{
    const struct candidate *c = &p->candidates[i];
    unsigned sum = (deficit(p, i) < p->groups_left ? PENALTY_CAN_WAIT : 0) |
                   (!deficit(p, i) && !has_spare ? PENALTY_ENOUGH : 0) |
                   (p->loads[i].copies >= p->max.copies ? PENALTY_FULL : 0);
    if (p->is_asked)
        sum |= (c->is_fallback ? PENALTY_FALLBACK : 0) | (c->is_unavailable ? PENALTY_NEVER : 0);
    for (uint32_t k = 0; k < count; k++) {
        if (chosen[k] == i)
            return PENALTY_NEVER;
        if (c->zone && c->zone == p->candidates[chosen[k]].zone)
            sum |= PENALTY_ZONE_TAKEN;
    }
    return sum;
}

static uint32_t voters_choose(struct plan *p, uint32_t group, uint32_t chosen[CONFIG_VOTERS])
{
    for (uint32_t count = 0; count < CONFIG_VOTERS; count++) {
        unsigned best_penalty = PENALTY_NEVER;
        uint64_t best_score = UINT64_MAX;
        const bool has_spare = has_spare_copies(p, count);
        for (uint32_t i = 0; i < p->n; i++) {
            unsigned sum = penalty(p, i, chosen, count, has_spare);
            uint64_t score = placement_score(group, p->candidates[i].member);
            if (sum < best_penalty || (sum == best_penalty && score > best_score)) {
                best_penalty = sum;
                best_score = score;
                chosen[count] = i;
            }
        }
        if (best_penalty == PENALTY_NEVER)
            return count;
        p->loads[chosen[count]].copies++;
    }
    return CONFIG_VOTERS;
}

/* 0: the candidate may lead another group. */
static uint32_t lead_penalty(const struct plan *p, uint32_t i)
{
    if (p->is_asked && p->candidates[i].is_fallback)
        return UINT32_MAX;
    return p->loads[i].leads < p->max.leads ? 0 : p->loads[i].leads;
}

static void leader_choose(struct plan *p, uint32_t *chosen, uint32_t count)
{
    uint32_t best = 0;
    for (uint32_t k = 1; k < count; k++)
        if (lead_penalty(p, chosen[k]) < lead_penalty(p, chosen[best]))
            best = k;
    const uint32_t leader = chosen[best];
    chosen[best] = chosen[0];
    chosen[0] = leader;
    p->loads[leader].leads++;
}

uint32_t placement_choose(uint32_t group, uint32_t groups, const struct candidate *candidates, uint32_t n,
                          uint32_t chosen[CONFIG_VOTERS])
{
    if (!n)
        return 0;
    const uint32_t share = CONFIG_VOTERS * groups / n;
    struct plan p = {.candidates = candidates,
                     .loads = mem_zalloc(n * sizeof *p.loads),
                     .n = n,
                     .copies_min = share ? share - 1 : 0,
                     .max = {(CONFIG_VOTERS * groups + n - 1) / n + 1, (groups + n - 1) / n}};
    uint32_t count = 0;
    for (uint32_t at = 0; at <= group; at++) {
        p.is_asked = at == group;
        p.groups_left = groups - at;
        count = voters_choose(&p, at, chosen);
        if (count)
            leader_choose(&p, chosen, count);
    }
    free(p.loads);
    return count;
}
