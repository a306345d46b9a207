/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_SLOTMAP_H
#define COVEY_KIT_SLOTMAP_H

/* An array of pointers in which each keeps its index, so a walk may pause while others come and go. The
 * index that was freed last is used first, as malloc() does with memory. A walk therefore reads the objects
 * mostly in the order of their addresses, which is several times as fast as the order of a hash table. */

#include <stddef.h>
#include <stdint.h>

union slotmap_slot {
    void *p;             /* its address is even */
    uintptr_t next_free; /* odd: twice the next value of `free`, plus 1 */
};

/* Made empty by {0}. */
struct slotmap {
    union slotmap_slot *v;
    uint32_t n; /* all indexes are below it */
    uint32_t cap;
    uint32_t free; /* a free index + 1; 0: there is none */
};

void slotmap_fini(struct slotmap *m);
/* Returns the index. */
uint32_t slotmap_add(struct slotmap *m, void *p);
void slotmap_del(struct slotmap *m, uint32_t index);

/* NULL: the index is free, or behind the last. */
static inline void *slotmap_at(const struct slotmap *m, uint32_t index)
{
    return index >= m->n || m->v[index].next_free & 1 ? NULL : m->v[index].p;
}

#endif
