/* SPDX-License-Identifier: Apache-2.0 */
#include "node/kit/ptrtab.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    SLOTS_MIN = 16,
    COPY_SLOTS = 32, /* at each change, so a table fills by another 1/32 at most while it is being replaced */
};

static struct ptrslots *slots_new(uint32_t n, uint32_t hash_at)
{
    struct ptrslots *s = mem_zalloc(sizeof *s + n * sizeof s->v[0]);
    s->mask = n - 1;
    s->hash_at = hash_at;
    return s;
}

static void at_once(void (*fn)(void *p), void *p)
{
    fn(p);
}

void ptrtab_init(struct ptrtab *t, uint32_t hash_at, void (*defer)(void (*fn)(void *p), void *p))
{
    *t = (struct ptrtab){.slots = slots_new(SLOTS_MIN, hash_at), .defer = defer ? defer : at_once};
}

void ptrtab_fini(struct ptrtab *t)
{
    free(t->slots);
    free(t->replacement);
    t->slots = t->replacement = NULL;
}

static uint32_t slots_put(struct ptrslots *s, void *p)
{
    uint32_t at = ptrslots_hash(s, p) & s->mask;
    while (s->v[at])
        at = (at + 1) & s->mask;
    __atomic_store_n(&s->v[at], p, __ATOMIC_RELEASE);
    s->used++;
    return at;
}

static uint32_t slots_del(struct ptrslots *s, const void *p)
{
    uint32_t at = ptrslots_hash(s, p) & s->mask;
    while (s->v[at] != p) {
        CHECK(s->v[at] != NULL);
        at = (at + 1) & s->mask;
    }
    __atomic_store_n(&s->v[at], PTRTAB_GONE, __ATOMIC_RELEASE);
    return at;
}

static void resize_step(struct ptrtab *t)
{
    struct ptrslots *old = t->slots;
    if (!t->replacement) {
        uint32_t n = SLOTS_MIN;
        while (n < 2 * (t->n + 1))
            n *= 2;
        t->replacement = slots_new(n, old->hash_at);
    }
    for (const uint32_t end = t->copied + COPY_SLOTS; t->copied < end && t->copied <= old->mask;
         t->copied++) {
        void *p = old->v[t->copied];
        __builtin_prefetch((void *)((uintptr_t)old->v[(t->copied + COPY_SLOTS) & old->mask] + old->hash_at));
        if (p && p != PTRTAB_GONE)
            slots_put(t->replacement, p);
    }
    if (t->copied <= old->mask)
        return;
    __atomic_store_n(&t->slots, t->replacement, __ATOMIC_RELEASE);
    t->replacement = NULL;
    t->copied = 0;
    t->defer(free, old);
}

/* Deleted slots are filled again only when the table is rebuilt, which keeps the readers' probes simple. */
void ptrtab_add(struct ptrtab *t, void *p)
{
    if (t->replacement || (t->slots->used + 1) * 4ull > (t->slots->mask + 1ull) * 3)
        resize_step(t);
    if (slots_put(t->slots, p) < t->copied)
        slots_put(t->replacement, p);
    t->n++;
}

void ptrtab_del(struct ptrtab *t, const void *p)
{
    const uint64_t size = t->slots->mask + 1ull;
    if (slots_del(t->slots, p) < t->copied)
        slots_del(t->replacement, p);
    t->n--;
    if (t->replacement || (size > SLOTS_MIN && t->n * 8ull < size))
        resize_step(t);
}
