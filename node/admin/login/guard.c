/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/login/guard.h"

#include "proto/base/hash.h"

#include <arpa/inet.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

static void network_of(char out[GUARD_ADDRESS_MAX], const char *address)
{
    struct in6_addr a;
    if (inet_pton(AF_INET6, address, &a) == 1 && !IN6_IS_ADDR_V4MAPPED(&a)) {
        memset(a.s6_addr + 8, 0, 8);
        inet_ntop(AF_INET6, &a, out, GUARD_ADDRESS_MAX);
    } else {
        snprintf(out, GUARD_ADDRESS_MAX, "%s", address);
    }
}

static uint64_t user_hash(const char *user)
{
    return hash_bytes(user, strlen(user), 0);
}

static const struct guard_entry *entry_find(const struct guard *g, const char *address, const char *user)
{
    char network[GUARD_ADDRESS_MAX];
    uint64_t h = user_hash(user);
    network_of(network, address);
    for (const struct guard_entry *e = g->v; e < g->v + GUARD_ENTRIES_MAX; e++)
        if (e->free_ms && e->user == h && strcmp(e->address, network) == 0)
            return e;
    return NULL;
}

/* The one that is forgotten next gives way. */
static struct guard_entry *entry_take(struct guard *g, const char *address, const char *user)
{
    const struct guard_entry *known = entry_find(g, address, user);
    struct guard_entry *first = g->v;
    if (known)
        return g->v + (known - g->v);
    for (struct guard_entry *e = g->v; e < g->v + GUARD_ENTRIES_MAX; e++)
        if (e->free_ms < first->free_ms)
            first = e;
    *first = (struct guard_entry){.user = user_hash(user)};
    network_of(first->address, address);
    return first;
}

uint64_t guard_wait_ms(const struct guard *g, const char *address, const char *user, uint64_t now_ms)
{
    const struct guard_entry *e = entry_find(g, address, user);
    uint64_t may_ms = now_ms + (uint64_t)(GUARD_TRIES_MAX - 1) * GUARD_WAIT_MS;
    return e && e->free_ms > may_ms ? e->free_ms - may_ms : 0;
}

uint32_t guard_look_ms(struct guard *g, const char *address, const char *user, uint64_t now_ms)
{
    struct guard_entry *e = entry_take(g, address, user);
    uint64_t at_ms = e->look_ms > now_ms ? e->look_ms : now_ms;
    if (at_ms - now_ms >= (uint64_t)GUARD_LOOKS_MAX * GUARD_LOOK_MS)
        return UINT32_MAX;
    e->look_ms = at_ms + GUARD_LOOK_MS;
    return (uint32_t)(at_ms - now_ms);
}

/* What fails above the limit was slow enough: it does not make the wait longer for whoever comes after it. */
void guard_on_failure(struct guard *g, const char *address, const char *user, uint64_t now_ms)
{
    struct guard_entry *e = entry_take(g, address, user);
    uint64_t most_ms = now_ms + (uint64_t)GUARD_TRIES_MAX * GUARD_WAIT_MS;
    e->free_ms = (e->free_ms > now_ms ? e->free_ms : now_ms) + GUARD_WAIT_MS;
    if (e->free_ms > most_ms)
        e->free_ms = most_ms;
}

void guard_on_success(struct guard *g, const char *address, const char *user)
{
    if (entry_find(g, address, user))
        *entry_take(g, address, user) = (struct guard_entry){0};
}
