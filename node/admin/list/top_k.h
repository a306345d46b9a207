/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_LIST_TOP_K_H
#define COVEY_ADMIN_LIST_TOP_K_H

/* The first k of any number of items. They gather until there are 2k, and quickselect then drops the later
 * half. That takes a few comparisons for each item, whatever k is and in whatever order the items come. */

#include <stdint.h>

struct top_k {
    int (*compare)(const void *a, const void *b, void *ctx);
    void *ctx;
    void **v;
    uint32_t n;
    uint32_t k;
    bool has_bound;  /* v[k - 1] comes before all that were dropped */
    uint64_t random; /* for pivots, so that clients cannot choose ids that sort slowly */
};

/* k > 0. */
void top_k_init(struct top_k *t, uint32_t k, int (*compare)(const void *a, const void *b, void *ctx),
                void *ctx, uint64_t seed);
/* Frees the items. {0} is fine. */
void top_k_fini(struct top_k *t);
/* False: k others come before this item. */
bool top_k_admits(const struct top_k *t, const void *item);
/* Takes an item from malloc(). */
void top_k_add(struct top_k *t, void *item);
/* Leaves at most k items in v. Those from v[from] on are in their places; the others are in any order. */
void top_k_sort(struct top_k *t, uint32_t from);

#endif
