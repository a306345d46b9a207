/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BASE_BUFFER_H
#define COVEY_BASE_BUFFER_H

/* A growing array of bytes. A zeroed struct is an empty buffer. */

#include "proto/base/bytes.h"
#include "proto/base/mem.h"

#include <stdlib.h>

struct buffer {
    uint8_t *p;
    size_t n;
    size_t cap;
};

/* Adds n bytes at the end and returns where the caller writes them. */
static inline uint8_t *buffer_add(struct buffer *b, size_t n)
{
    if (!b->p || b->n + n > b->cap) {
        b->cap = b->n + n + b->n / 2 + 256;
        b->p = mem_realloc(b->p, b->cap);
    }
    b->n += n;
    return b->p + b->n - n;
}

static inline void buffer_put(struct buffer *b, struct bytes more)
{
    bytes_put(buffer_add(b, more.n), more);
}

static inline struct bytes buffer_bytes(const struct buffer *b)
{
    return bytes_of(b->p, b->n);
}

static inline void buffer_fini(struct buffer *b)
{
    free(b->p);
    *b = (struct buffer){0};
}

/* Empties the buffer, and frees its memory if that is more than everyday use needs. */
static inline void buffer_reset(struct buffer *b)
{
    if (mem_is_oversized(b->cap, b->n, 1 << 20))
        buffer_fini(b);
    b->n = 0;
}

#endif
