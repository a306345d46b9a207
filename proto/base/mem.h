/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BASE_MEM_H
#define COVEY_BASE_MEM_H

/* Allocation for sizes that this program chooses: they cannot fail but by a CHECK. Where a peer chooses the
 * size, limit it first; where a failure can be answered, use malloc and look at the result. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define NEVER_NULL __attribute__((returns_nonnull))

NEVER_NULL void *mem_alloc(size_t n);              /* not cleared */
NEVER_NULL void *mem_zalloc(size_t n);             /* cleared */
NEVER_NULL void *mem_realloc(void *p, size_t n);   /* p may be NULL */
NEVER_NULL void *mem_dup(const void *p, size_t n); /* a copy with one NUL byte behind it */
NEVER_NULL char *mem_text(const char *s);          /* a copy */

/* An array of n elements, with room for one more: v has room for *cap of this size. */
NEVER_NULL void *mem_grow(void *v, uint32_t *cap, size_t size);
static inline void *mem_room(void *v, uint32_t n, uint32_t *cap, size_t size)
{
    return n < *cap ? v : mem_grow(v, cap, size);
}

/* Whether a buffer that is emptied should be freed: it is larger than cap_max, or far larger than its last
 * content needed. Otherwise each buffer would in time hold the memory of the largest message. */
static inline bool mem_is_oversized(size_t cap, size_t used, size_t cap_max)
{
    enum { SMALL_BYTES = 64 << 10 };
    return cap > cap_max || (cap > SMALL_BYTES && used < cap / 16);
}

#endif
