/* SPDX-License-Identifier: Apache-2.0 */
#include "node/kit/slotmap.h"

#include "proto/base/mem.h"

#include <stdlib.h>

void slotmap_fini(struct slotmap *m)
{
    free(m->v);
    *m = (struct slotmap){0};
}

uint32_t slotmap_add(struct slotmap *m, void *p)
{
    const uint32_t index = m->free ? m->free - 1 : m->n;
    if (m->free)
        m->free = (uint32_t)(m->v[index].next_free >> 1);
    else
        m->v = mem_room(m->v, m->n++, &m->cap, sizeof *m->v);
    m->v[index].p = p;
    return index;
}

void slotmap_del(struct slotmap *m, uint32_t index)
{
    m->v[index].next_free = (uintptr_t)m->free << 1 | 1;
    m->free = index + 1;
}
