/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_HEAP_H
#define COVEY_ADMIN_HEAP_H

/* This process's heap: its size, as the memory allocator reports it, and the return of freed memory. */

#include <stdint.h>

struct heap_info {
    const char *allocator; /* "glibc", "sanitizer", or "unknown", whose figures are 0 */
    uint64_t allocated_bytes;
    uint64_t free_bytes; /* freed, and kept by the allocator for later */
};
/* glibc walks its lists of free blocks, and other threads may wait meanwhile. So metrics do not call this. */
struct heap_info heap_info(void);

/* Limits the freed memory that glibc keeps at the end of each arena, where heap_trim() does not reach.
 * A busy process keeps more, which saves page faults. */
void heap_limit_reserve(bool is_busy);
/* Returns the free pages between allocated blocks to the system. A thread that allocates may wait meanwhile.
 */
void heap_trim(void);

#endif
