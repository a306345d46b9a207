/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/list/top_k.h"

#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { FETCH_AHEAD = 8 };

void top_k_init(struct top_k *t, uint32_t k, int (*compare)(const void *a, const void *b, void *ctx),
                void *ctx, uint64_t seed)
{
    *t = (struct top_k){
        .compare = compare, .ctx = ctx, .v = mem_alloc(2 * (size_t)k * sizeof *t->v), .k = k, .random = seed};
}

static void drop_from(struct top_k *t, uint32_t from)
{
    while (t->n > from)
        free(t->v[--t->n]);
}

void top_k_fini(struct top_k *t)
{
    drop_from(t, 0);
    free(t->v);
}

/* Compares v[at] with the pivot, and prefetches the item that this scan reaches some steps later. */
static int scan_compare(const struct top_k *t, int64_t at, int64_t step, const void *pivot)
{
    const int64_t ahead = at + step * FETCH_AHEAD;
    if (ahead >= 0 && ahead < t->n)
        __builtin_prefetch(t->v[ahead]);
    return t->compare(t->v[at], pivot, t->ctx);
}

/* Puts the item of this rank at v[rank], with no later item before it and no earlier one behind it. */
static void quickselect(struct top_k *t, int64_t rank)
{
    void **v = t->v;
    for (int64_t low = 0, high = (int64_t)t->n - 1; low < high;) {
        const void *pivot = v[low + (int64_t)(hash_u64(t->random++, 0) % (uint64_t)(high - low + 1))];
        int64_t i = low, j = high;
        while (i <= j) {
            while (scan_compare(t, i, 1, pivot) < 0)
                i++;
            while (scan_compare(t, j, -1, pivot) > 0)
                j--;
            if (i <= j) {
                void *item = v[i];
                v[i++] = v[j];
                v[j--] = item;
            }
        }
        low = j < rank ? i : low;
        high = rank < i ? j : high;
    }
}

static void trim(struct top_k *t)
{
    quickselect(t, t->k - 1);
    drop_from(t, t->k);
    t->has_bound = true;
}

bool top_k_admits(const struct top_k *t, const void *item)
{
    return !t->has_bound || t->compare(item, t->v[t->k - 1], t->ctx) < 0;
}

void top_k_add(struct top_k *t, void *item)
{
    t->v[t->n++] = item;
    if (t->n == 2 * t->k)
        trim(t);
}

static int pointed_compare(const void *a, const void *b, void *top_k)
{
    const struct top_k *t = top_k;
    return t->compare(*(void *const *)a, *(void *const *)b, t->ctx);
}

void top_k_sort(struct top_k *t, uint32_t from)
{
    if (t->n > t->k)
        trim(t);
    if (from >= t->n)
        return;
    if (from)
        quickselect(t, from);
    qsort_r(t->v + from, t->n - from, sizeof *t->v, pointed_compare, t);
}
