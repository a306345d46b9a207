/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/arena.h"

#include "proto/base/mem.h"

#include <stdlib.h>

enum { CHUNK_BYTES = 16 * 1024 };

struct arena_chunk {
    struct arena_chunk *before;
    size_t size;
    size_t at;
    alignas(max_align_t) uint8_t bytes[];
};

void *arena_alloc(struct arena *a, size_t n)
{
    struct arena_chunk *c = a->chunk;
    n = (n + 15) & ~(size_t)15;
    if (!c || c->size - c->at < n) {
        size_t size = n > CHUNK_BYTES ? n : CHUNK_BYTES;
        c = mem_alloc(sizeof *c + size);
        *c = (struct arena_chunk){.before = a->chunk, .size = size};
        a->chunk = c;
    }
    void *p = c->bytes + c->at;
    c->at += n;
    a->used += n;
    return p;
}

void arena_reset(struct arena *a)
{
    struct arena_chunk *c = a->chunk;
    while (c && (c->before || c->size > CHUNK_BYTES)) {
        struct arena_chunk *before = c->before;
        free(c);
        c = before;
    }
    if (c)
        c->at = 0;
    a->chunk = c;
    a->used = 0;
    a->work = 0;
}

void arena_fini(struct arena *a)
{
    arena_reset(a);
    free(a->chunk);
    a->chunk = NULL;
}
