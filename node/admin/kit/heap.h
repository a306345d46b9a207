/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_HEAP_H
#define COVEY_ADMIN_HEAP_H

/* The size of this process's heap, as the memory allocator reports it. */

#include <stdint.h>

struct heap_info {
    const char *allocator; /* "glibc", "sanitizer", or "unknown", whose figures are 0 */
    uint64_t allocated_bytes;
    uint64_t free_bytes; /* freed, and kept by the allocator for later */
};
/* glibc walks its lists of free blocks, and other threads may wait meanwhile. So metrics do not call this. */
struct heap_info heap_info(void);

#endif
